#include "cuts/taker.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <utility>

#include "apis/metadata_barrier.h"
#include "base/result.h"
#include "coordinator/commit_gate.h"
#include "replication/topic_lookup.h"
#include "rt/call_all.h"
#include "rt/sleep.h"

namespace moldau::cuts {
namespace {

// A hold may last longer, up to kHoldMax, where the last one needed that.
constexpr base::Duration kHoldTimeMin = std::chrono::milliseconds(200);
constexpr int kTakerTimeParts = 10;
constexpr base::Duration kHoldTimeSavedMax = std::chrono::milliseconds(600);
// Each cut also costs a record in the metadata log, so a broker takes at most 20 a second.
constexpr base::Duration kHoldChargeMin = std::chrono::milliseconds(5);
constexpr std::size_t kAskersWaitingMax = 64;
constexpr base::Duration kTurnWaitMax = std::chrono::seconds(3);
// Who may read no topic causes no work.
constexpr std::int64_t kStampOfNothing = 1;
constexpr int kHoldAttemptsMax = 3;
constexpr std::uint64_t kHoldRetryMsMax = 80;

std::unexpected<Failure> no_cut(std::string why) {
  return std::unexpected(Failure{.why = std::move(why)});
}

// Any transaction or group may depend on a coordinator, so none of those may be missing.
Result<std::set<base::BrokerId>> leaders_of(const TopicList& topics) {
  std::set<base::BrokerId> leaders;
  for (const metadata::Topic* topic : topics) {
    for (const auto& [index, partition] : topic->partitions) {
      if (partition.leader != base::kNoBroker) {
        leaders.insert(partition.leader);
      } else if (topic->name.view() == broker::kOffsetsTopic ||
                 topic->name.view() == broker::kTransactionsTopic) {
        return no_cut(base::TopicPartition{topic->name, index}.to_string() + " has no leader");
      }
    }
  }
  return leaders;
}

Result<void> from_leaders(const TopicList& topics, const Report& report) {
  if (auto checked = check_leaders(topics, report); !checked) return no_cut(checked.error());
  return {};
}

// During the hold a job may commit an offset, outside of transactions, for output whose marker is
// held. The cut has the output of all offsets from before the hold.
void take_earlier_plain_offsets(Report& read, const Report& before) {
  std::map<base::GroupId, std::map<base::TopicIdPartition, const Report::Committed*>> earlier;
  for (const Report::Group& group : before.groups) {
    auto& offsets = earlier[group.group_id];
    for (const Report::Committed& one : group.offsets) {
      if (one.producer_id == base::kNoProducerId)
        offsets[{one.topic_id, one.partition_index}] = &one;
    }
  }
  for (Report::Group& group : read.groups) {
    const auto& offsets = earlier[group.group_id];
    for (Report::Committed& one : group.offsets) {
      const auto found = offsets.find({one.topic_id, one.partition_index});
      if (one.producer_id == base::kNoProducerId && found != offsets.end()) one = *found->second;
    }
  }
}

rt::Task<Report> step_at(broker::ApiContext* shard, base::BrokerId id,
                         wire::StepCutRequest request) {
  if (id == shard->node_id()) co_return co_await take_step(shard, std::move(request));
  auto response = co_await shard->replicas().brokers().call<Report>(id, std::move(request));
  if (response) co_return std::move(*response);
  const std::string name = "broker " + std::to_string(id.value());
  if (response.error().kind == client::ClientErrorKind::kUnsupported) {
    co_return Report{.error_code = wire::ErrorCode::kUnsupportedVersion,
                     .error_message = name + " is not Moldau"};
  }
  co_return Report{.error_code = wire::ErrorCode::kBrokerNotAvailable,
                   .error_message = name + " does not respond"};
}

}  // namespace

Taker::Taker(broker::BrokerServices& node)
    : node_(&node),
      turns_(std::make_shared<rt::Mutex>(node.loop0())),
      budget_(kTakerTimeParts, kHoldTimeSavedMax),
      hold_time_(kHoldTimeMin) {}

rt::Task<Result<Report>> Taker::ask(Brokers brokers, Step step, const Round* round) {
  wire::StepCutRequest request = round->request;
  if (step == Step::kLook || step == Step::kHold) request.topics = round->led;
  request.step = std::to_underlying(step);
  rt::CallAll<Report> calls(node_->loop0());
  for (const base::BrokerId id : brokers) {
    calls.add(node_->loop0(), step_at(&node_->shard(0), id, request));
  }
  Report all = joined(co_await calls);
  if (all.error_code == wire::ErrorCode::kNone) co_return all;
  co_return std::unexpected(Failure{.error = all.error_code, .why = std::move(all.error_message)});
}

rt::Task<Result<void>> Taker::read_under_hold(Round* round) {
  rt::Loop& loop = node_->loop0();
  const base::Instant began = loop.now();
  round->time = loop.wall_now();
  round->request.hold = static_cast<std::int64_t>(loop.rng().next());
  round->request.hold_ms = std::chrono::duration_cast<base::Milliseconds32>(hold_time_);
  Result<Report> held = co_await ask(round->holders, Step::kHold, round);
  Result<Report> read;
  if (held) read = co_await ask(round->readers, Step::kRead, round);
  Result<Report> released = co_await ask(round->holders, Step::kRelease, round);
  const base::Duration took = std::clamp(loop.now() - began, kHoldChargeMin, hold_time_);
  budget_.charge(began, round->holders.empty() ? kHoldChargeMin : took);
  hold_time_ = std::clamp(std::max(2 * took, hold_time_ / 4 * 3), kHoldTimeMin, broker::kHoldMax);
  round->held = CO_TRY(std::move(held));
  round->read = CO_TRY(std::move(read));
  round->released = CO_TRY(std::move(released));
  co_return Result<void>();
}

rt::Task<Result<void>> Taker::read_in_turn(Round* round) {
  rt::Loop& loop = node_->loop0();
  const base::Instant deadline = loop.now() + kTurnWaitMax;
  if (waiting_ >= kAskersWaitingMax) co_return no_cut("too many ask this broker for one");
  ++waiting_;
  const std::shared_ptr<rt::Mutex> turns = turns_;
  const auto turn = co_await turns->lock();
  --waiting_;
  base::Instant start = loop.now();
  for (int attempt = 1;; ++attempt) {
    start = std::max(start, budget_.next_hold_at());
    if (start > deadline) {
      co_return no_cut("cuts have used up the time for which they may hold transactions");
    }
    if (start > loop.now()) co_await rt::sleep_until(loop, start, rt::StopToken(stop_));
    if (stop_.stop_requested()) co_return no_cut("the broker is stopping");
    Result<void> done = co_await read_under_hold(round);
    if (done || attempt == kHoldAttemptsMax) co_return done;
    if (done.error().error != kMetOtherHold && done.error().error != kHoldEnded) co_return done;
    start = loop.now() + std::chrono::milliseconds(loop.rng().below(kHoldRetryMsMax));
  }
}

rt::Task<Result<std::optional<wire::Cut>>> Taker::take(Question question, wire::Cut mirrored) {
  broker::ImagePtr image = node_->image();
  Round round{
      .request = {.topics = std::move(question.topics), .with_groups = question.with_groups}};
  if (round.request.topics.empty()) {
    if (question.known_stamp == kStampOfNothing) co_return std::nullopt;
    co_return wire::Cut{.stamp = kStampOfNothing, .time = node_->loop0().wall_now()};
  }
  for (const base::TopicId& id : round.request.topics) {
    if (image->topic(id) == nullptr || !lacks_leader(*image->topic(id))) round.led.push_back(id);
  }
  round.holders = CO_TRY(leaders_of(topics_to_hold(*image)));
  const Report looked = CO_TRY(co_await ask(round.holders, Step::kLook, &round));
  CO_TRY(from_leaders(topics_to_hold(*image), looked));
  TopicList topics = topics_to_read(*image, round.request);
  if (question.known_stamp == (stamp_of(topics, looked) ^ mirrored.stamp)) {
    // Its metadata may lack the coordinators that commit now.
    if (node_->cut_off()) co_return no_cut("the broker hears of no controller");
    co_return std::nullopt;
  }
  round.readers = CO_TRY(leaders_of(topics));
  Brokers all = round.readers;
  all.insert(round.holders.begin(), round.holders.end());
  const Report prepared = CO_TRY(co_await ask(std::move(all), Step::kPrepare, &round));
  CO_TRY(co_await read_in_turn(&round));
  add_leaderless(round.read, topics);
  // A leader or a coordinator may have been deposed without knowing it.
  if (!co_await broker::pass_metadata_barrier(node_)) co_return no_cut("no controller responds");
  image = node_->image();
  topics = topics_to_read(*image, round.request);
  CO_TRY(from_leaders(topics_to_hold(*image), round.held));
  CO_TRY(from_leaders(topics, round.read));
  take_earlier_plain_offsets(round.read, prepared);
  wire::Cut cut =
      assemble(round.request.topics, std::move(round.read), round.released.ties, mirrored);
  cut.stamp = stamp_of(topics, round.held) ^ mirrored.stamp;
  cut.time = round.time;
  co_return std::move(cut);
}

}  // namespace moldau::cuts
