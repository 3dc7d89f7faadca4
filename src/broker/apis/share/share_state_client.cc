// Each call has its own rounds: find the coordinator, wait in its lane, pause after a failure.
#include "apis/share/share_state_client.h"

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/share/share_state_calls.h"
#include "base/backoff.h"
#include "base/pool_reserve.h"
#include "replication/topic_lookup.h"
#include "rt/call.h"
#include "rt/scope.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

// From one loop to one broker. Transactions need the other connections.
constexpr std::size_t kStateRequestsMax = kChannelsToBrokerMax / 2;
constexpr std::size_t kCallsInStateRequestMax = 256;
constexpr base::Duration kStatePauseMin = std::chrono::milliseconds(10);
constexpr base::Duration kStatePauseMax = std::chrono::milliseconds(500);

ShareStateResult no_share_coordinator(std::string why) {
  return {
      .error = wire::ErrorCode::kCoordinatorNotAvailable, .message = std::move(why), .state = {}};
}

}  // namespace

class ShareStateClient::Impl {
 public:
  using Kind = coord::ShareStateCall::Kind;

  explicit Impl(ApiContext& shard) : shard_(&shard), scope_(shard.loop()) {}

  [[nodiscard]] rt::Scope& scope() { return scope_; }

  rt::Task<ShareStateResult> run(coord::ShareStateCall call,
                                 base::Duration patience = kShareStatePatience) {
    call.owner = rt::owner_of(co_await rt::CurrentBill());
    if (!reserve_.try_take(call.owner, 1, {calls_, kShareStateCallsMax})) {
      co_return no_share_coordinator("Too many calls wait for share coordinators.");
    }
    ++calls_;
    rt::Loop& loop = scope_.loop();
    const base::Instant deadline = loop.now() + patience;
    base::Backoff backoff(kStatePauseMin, kStatePauseMax);
    ShareStateResult result = no_share_coordinator("This broker is stopping.");
    while (!scope_.stop_requested()) {
      result = co_await attempt(&call, deadline);
      if (result.error == wire::ErrorCode::kNetworkException) {
        result.error = wire::ErrorCode::kCoordinatorNotAvailable;
        // If a repeat succeeded, the first might come after it and wipe what is acknowledged by
        // then. The group's coordinator tries again with an epoch that fences this attempt.
        if (call.kind == Kind::kInitialize) break;
      }
      if (!may_pass(result.error, call.key) || loop.now() >= deadline) break;
      co_await rt::sleep_for(loop, backoff.next(), scope_.token());
    }
    reserve_.gave_back(call.owner, 1);
    --calls_;
    co_return result;
  }

 private:
  // Shared by the caller and the sender: either may end first.
  struct Question {
    Question(rt::Loop& loop, coord::ShareStateCall asked) : call(std::move(asked)), done(loop) {}
    coord::ShareStateCall call;
    rt::Signal done;
    std::optional<ShareStateResult> result;
    bool abandoned = false;
  };
  using Questions = std::vector<std::shared_ptr<Question>>;
  // Of one broker. A request has calls of one kind and one group, and these take turns.
  struct Lane {
    using Subject = std::pair<base::GroupId, Kind>;
    std::map<Subject, std::deque<std::shared_ptr<Question>>> waiting;
    std::deque<Subject> turns;
    std::size_t senders = 0;
    bool sender_starts = false;
  };

  [[nodiscard]] bool may_pass(wire::ErrorCode error, const SharePartitionKey& key) const {
    using enum wire::ErrorCode;
    // The coordinator's metadata may be behind.
    if (error == kUnknownTopicOrPartition)
      return shard_->image()->partition(key.place()) != nullptr;
    return error == kCoordinatorNotAvailable || error == kNotCoordinator ||
           error == kCoordinatorLoadInProgress || error == kRequestTimedOut;
  }

  // kNoBroker while its partition has no leader; nothing without the topic.
  [[nodiscard]] std::optional<base::BrokerId> coordinator_of(const SharePartitionKey& key) const {
    const ImagePtr image = shard_->image();
    const metadata::Topic* topic = image->topic(kShareStateTopic);
    if (topic == nullptr) return std::nullopt;
    const auto partitions = static_cast<std::int32_t>(topic->partitions.size());
    const auto* partition = topic->partitions.find(coord::partition_of_share_key(key, partitions));
    return partition == nullptr ? base::kNoBroker : partition->leader;
  }

  rt::Task<ShareStateResult> attempt(const coord::ShareStateCall* call, base::Instant deadline) {
    const std::optional<base::BrokerId> coordinator = coordinator_of(call->key);
    if (!coordinator) {
      ShareStateResult none;
      none.state.leader_epoch = base::LeaderEpoch(0);
      if (call->kind == Kind::kSummarize) co_return none;
      BrokerServices& broker = shard_->broker();
      co_await rt::call(scope_.loop(), broker.loop0(), broker.share_state_topic().create());
      co_return no_share_coordinator("The topic __share_group_state does not exist yet.");
    }
    if (*coordinator == base::kNoBroker) {
      co_return no_share_coordinator("A partition of __share_group_state has no leader.");
    }
    if (*coordinator == shard_->node_id()) {
      auto results = co_await call_own_share_coordinators(shard_, std::vector(1, *call));
      co_return std::move(results.front());
    }
    const auto question = std::make_shared<Question>(scope_.loop(), *call);
    enqueue(*coordinator, question);
    co_await question->done.wait(deadline, scope_.token());
    question->abandoned = true;
    co_return std::move(question->result)
        .value_or(no_share_coordinator("The share coordinator has not responded in time."));
  }

  void enqueue(base::BrokerId broker, std::shared_ptr<Question> question) {
    Lane& lane = lanes_[broker];
    const auto [at, added] =
        lane.waiting.try_emplace({question->call.key.group, question->call.kind});
    if (added) lane.turns.push_back(at->first);
    at->second.push_back(std::move(question));
    start_sender(broker, lane);
  }

  // A sender starts on the next turn of the loop, and takes what has come until then.
  void start_sender(base::BrokerId broker, Lane& lane) {
    if (lane.turns.empty() || lane.sender_starts || lane.senders == kStateRequestsMax) return;
    lane.sender_starts = true;
    ++lane.senders;
    scope_.spawn(drain(broker));
  }

  // A response names calls by their partition, so a request has one of each.
  static Questions take_turn(Lane& lane) {
    const auto at = lane.waiting.find(lane.turns.front());
    lane.turns.pop_front();
    auto& queued = at->second;
    Questions taken;
    std::set<base::TopicIdPartition> places;
    for (; !queued.empty() && taken.size() < kCallsInStateRequestMax; queued.pop_front()) {
      if (queued.front()->abandoned) continue;
      if (!places.insert(queued.front()->call.key.place()).second) break;
      taken.push_back(std::move(queued.front()));
    }
    if (queued.empty()) {
      lane.waiting.erase(at);
    } else {
      lane.turns.push_back(at->first);
    }
    return taken;
  }

  rt::Task<> drain(base::BrokerId broker) {
    Lane& lane = lanes_[broker];
    lane.sender_starts = false;
    while (!lane.turns.empty() && !scope_.stop_requested()) {
      const Questions questions = take_turn(lane);
      if (questions.empty()) continue;
      start_sender(broker, lane);
      std::vector<coord::ShareStateCall> calls;
      for (const auto& question : questions) calls.push_back(std::move(question->call));
      auto results = co_await call_share_coordinators_of(shard_, broker, std::move(calls));
      for (std::size_t i = 0; i < questions.size(); ++i) {
        questions[i]->result = std::move(results[i]);
        questions[i]->done.notify_all();
      }
    }
    --lane.senders;
  }

  ApiContext* shard_;
  std::size_t calls_ = 0;
  base::PoolReserve reserve_;  // of calls_: those of a user without room wait longest
  std::map<base::BrokerId, Lane> lanes_;
  rt::Scope scope_;  // last: its frames use the members above
};

ShareStateClient::ShareStateClient(ApiContext& shard) : impl_(std::make_unique<Impl>(shard)) {}

ShareStateClient::~ShareStateClient() = default;

[[clang::coro_wrapper]] rt::Task<ShareStateResult> ShareStateClient::read(
    SharePartitionKey key, base::LeaderEpoch leader_epoch) {
  return impl_->run({.kind = Impl::Kind::kRead,
                     .key = std::move(key),
                     .state = {.leader_epoch = leader_epoch, .batches = {}}});
}

[[clang::coro_wrapper]] rt::Task<ShareStateResult> ShareStateClient::write(SharePartitionKey key,
                                                                           ShareState state) {
  return impl_->run({.kind = Impl::Kind::kWrite, .key = std::move(key), .state = std::move(state)});
}

[[clang::coro_wrapper]] rt::Task<ShareStateResult> ShareStateClient::initialize(
    SharePartitionKey key, std::int32_t state_epoch, base::Offset start_offset) {
  return impl_->run(
      {.kind = Impl::Kind::kInitialize,
       .key = std::move(key),
       .state = {.state_epoch = state_epoch, .start_offset = start_offset, .batches = {}}});
}

[[clang::coro_wrapper]] rt::Task<ShareStateResult> ShareStateClient::remove(SharePartitionKey key) {
  return impl_->run({.kind = Impl::Kind::kDelete, .key = std::move(key), .state = {}});
}

[[clang::coro_wrapper]] rt::Task<ShareStateResult> ShareStateClient::summarize(
    SharePartitionKey key, base::Duration patience) {
  return impl_->run({.kind = Impl::Kind::kSummarize, .key = std::move(key), .state = {}}, patience);
}

void ShareStateClient::spawn(rt::Task<> task) {
  if (!impl_->scope().stop_requested()) impl_->scope().spawn(std::move(task));
}

void ShareStateClient::stop() { impl_->scope().stop(); }

rt::Task<> ShareStateClient::join() { co_await impl_->scope().join(); }

}  // namespace moldau::broker
