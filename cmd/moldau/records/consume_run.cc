#include "cmd/moldau/records/consume_run.h"

#include <iostream>
#include <utility>

#include <fmt/core.h>

#include "client/attempts.h"
#include "client/group_admin.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/start_position.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "cmd/moldau/records/record_json.h"

namespace moldau::cmd {
namespace {

using client::ClientErrorKind;
using client::ClientResult;
using Start = client::StartAt::Kind;

// How soon a stop, or another member of the group, is noticed.
constexpr auto kPollTime = std::chrono::milliseconds(200);
constexpr auto kCommitInterval = std::chrono::seconds(1);
// How long to try the commit that no other follows.
constexpr auto kLastCommitTime = std::chrono::seconds(5);
// How long a reader of the output may hold up a commit while the other members wait to rebalance.
constexpr auto kReaderTimeAtRebalance = std::chrono::seconds(3);
// Most transactions end sooner.
constexpr auto kHeldBackNoticeTime = std::chrono::seconds(5);

// The member has lost its place: whoever has the partitions now begins at the last commit.
bool has_lost_place(const client::ClientError& error) {
  using wire::ErrorCode;
  return error.code == ErrorCode::kRebalanceInProgress ||
         error.code == ErrorCode::kIllegalGeneration || error.code == ErrorCode::kUnknownMemberId;
}

void tell_of_failover(const std::string& truncation) {
  std::cerr << "moldau: another cluster has taken over, and " << truncation
            << "; reading goes on from there\n";
}

}  // namespace

ConsumeRun::ConsumeRun(client::Cluster& cluster, ConsumePlan plan, rt::StopToken interrupted)
    : cluster_(&cluster),
      plan_(std::move(plan)),
      interrupted_(interrupted),
      out_(cluster.loop()),
      progress_(cluster.loop(), plan_.progress) {}

rt::Task<ClientResult<void>> ConsumeRun::run() {
  CO_TRY(co_await check_plan());
  if (!plan_.group.empty() || !plan_.share_group.empty()) out_.await_reader(interrupted_);
  Result result;
  if (!plan_.share_group.empty()) {
    result = co_await read_shared();
  } else {
    result = plan_.group.empty() ? co_await read_topics() : co_await read_as_member();
  }
  co_await out_.finish();
  progress_.clear();
  co_return result;
}

rt::Task<ClientResult<void>> ConsumeRun::check_plan() {
  // A group may read a topic that is not there, and would get no partitions and no word about it.
  for (const base::TopicName& topic : plan_.topics) CO_TRY(co_await find_topic(cluster_, topic));
  CO_TRY(co_await reject_time_as_offset(cluster_, plan_.from, plan_.topics));
  if (plan_.until) CO_TRY(co_await reject_time_as_offset(cluster_, *plan_.until, plan_.topics));
  co_return {};
}

rt::Task<ClientResult<void>> ConsumeRun::read_topics() {
  client::Consumer consumer(*cluster_, {.read_committed = plan_.read_committed,
                                        .awaits_transactions = plan_.awaits_transactions,
                                        .on_failover = tell_of_failover});
  client::Consumer at_ends(*cluster_, {});  // never polled
  Result result;
  for (const base::TopicName& topic : plan_.topics) {
    if (result && plan_.warn_of_open) {
      result = co_await at_ends.assign(topic, plan_.partitions, {.kind = Start::kLatest});
    }
    if (result) result = co_await consumer.assign(topic, plan_.partitions, plan_.from);
  }
  if (result) result = co_await set_end(consumer);
  while (result && !over(consumer)) result = co_await step(consumer);
  if (result && !enough()) warn_if_cut_short(consumer, at_ends);
  const bool is_whole = (end_known_ && consumer.reached_ends()) || printed_ == plan_.count;
  if (result && plan_.until && interrupted_.stop_requested() && !is_whole) {
    print_error("stopped before the end, so the output lacks records");
    result = std::unexpected(client::Cluster::stopped());
  }
  // Ends the fetch that waits for more.
  co_await cluster_->close();
  co_await consumer.close();
  co_await at_ends.close();
  co_return result;
}

void ConsumeRun::warn_if_cut_short(const client::Consumer& consumer,
                                   const client::Consumer& at_ends) {
  for (const base::TopicPartition& partition : at_ends.assignment()) {
    if (consumer.position(partition) >= at_ends.position(partition)) continue;
    progress_.clear();
    return print_error("warning: " + partition.to_string() +
                       " was read only up to an open transaction, and committed records may "
                       "follow it; without --isolation the command waits for such transactions");
  }
}

// --- In a group ---------------------------------------------------------------------------------

rt::Task<ClientResult<void>> ConsumeRun::read_as_member() {
  client::GroupMember member(*cluster_,
                             {.group = base::GroupId(plan_.group), .topics = plan_.topics});
  Result result;
  while (result && member.must_join() && !enough()) {
    result = co_await find_known_topics();
    if (result) result = co_await member.join(interrupted_);
    if (interrupted_.stop_requested()) {
      result = {};
      break;
    }
    if (result) result = co_await read_assigned(member);
  }
  // A coordinator that does not hear it learns it when the session ends.
  static_cast<void>(co_await member.leave());
  co_await member.close();
  co_return result;
}

// Before the join: afterwards, the first commit of a member that starts at the same time would make
// a new group look like an old one.
rt::Task<ClientResult<void>> ConsumeRun::find_known_topics() {
  const auto offsets = co_await client::GroupAdmin(*cluster_).committed(base::GroupId(plan_.group));
  if (!offsets && offsets.error().code == wire::ErrorCode::kGroupIdNotFound) co_return {};
  if (!offsets) co_return std::unexpected(offsets.error());
  for (const client::CommittedOffset& one : *offsets) known_topics_.insert(one.partition.topic);
  co_return {};
}

// Until the partitions are dealt anew, or there is no more to read.
rt::Task<ClientResult<void>> ConsumeRun::read_assigned(client::GroupMember& member) {
  // Of its own: closing it ends a fetch that waits, so that the others need not wait for us.
  client::Cluster cluster(cluster_->loop(), cluster_->options());
  client::Consumer consumer(cluster, {.out_of_range = client::OutOfRange::kEarliest,
                                      .read_committed = plan_.read_committed,
                                      .awaits_transactions = plan_.awaits_transactions});
  positions_.clear();
  passed_.clear();
  end_known_ = false;
  Result result = co_await assign_committed(member, consumer);
  if (result) result = co_await set_end(consumer);
  // The first commit precedes all output, so that a new group keeps its start whatever happens.
  base::Instant commit_at = cluster.loop().now();
  while (result && !member.must_join() && !over(consumer)) {
    if (cluster.loop().now() < commit_at) {
      result = co_await step(consumer);
      continue;
    }
    pass_markers(consumer);
    const Result committed = co_await commit(member);
    // The next commit says the same and more.
    if (!committed && !client::Cluster::worth_retrying(committed.error())) result = committed;
    commit_at = cluster.loop().now() + kCommitInterval;
  }
  if (result) pass_markers(consumer);
  const Result committed = co_await commit_last(member);
  co_await cluster.close();
  co_await consumer.close();
  co_return result ? committed : result;
}

rt::Task<ClientResult<void>> ConsumeRun::assign_committed(client::GroupMember& member,
                                                          client::Consumer& consumer) {
  if (member.partitions().empty()) co_return {};
  const auto offsets = CO_TRY(co_await member.committed(member.partitions()));
  std::map<base::TopicName, std::vector<ClientResult<client::OffsetRange>>> ranges;
  for (const client::GroupOffset& said : offsets) {
    const base::TopicPartition& id = said.partition;
    if (!ranges.contains(id.topic)) {
      const client::TopicInfo topic = CO_TRY(co_await cluster_->topic(id.topic));
      ranges[id.topic] = co_await client::Admin(*cluster_).offsets(topic);
    }
    const auto index = static_cast<std::size_t>(id.partition.value());
    std::optional<client::OffsetRange> kept;
    if (const auto& all = ranges[id.topic]; index < all.size() && all[index]) kept = *all[index];
    CO_TRY(co_await consumer.assign(id.topic, {id.partition}, start_of(said, kept)));
    const base::Offset start = consumer.position(id).value_or(said.offset);
    // Committed even if nothing comes: what is written until the next time is not passed over.
    if (start != said.offset) positions_[id] = start;
    passed_[id] = start;
  }
  co_return {};
}

// Where the group's place is unknown or gone, only the oldest kept record is sure to skip nothing.
client::StartAt ConsumeRun::start_of(const client::GroupOffset& committed,
                                     std::optional<client::OffsetRange> kept) {
  const base::Offset offset = committed.offset;
  const client::StartAt oldest{.kind = Start::kEarliest};
  if (offset < base::Offset(0)) {
    return known_topics_.contains(committed.partition.topic) ? oldest : plan_.from;
  }
  if (!kept || (kept->earliest <= offset && offset <= kept->latest)) {
    return {.kind = Start::kOffset, .value = offset.value()};
  }
  progress_.clear();
  print_error(fmt::format(
      "warning: group {} is at offset {} of {}, which {}; it continues with the oldest kept "
      "record, at offset {}",
      plan_.group, offset.value(), committed.partition.to_string(),
      offset < kept->earliest ? "was deleted before the group read it" : "is beyond the end",
      kept->earliest.value()));
  return oldest;
}

// A commit goes beyond the markers and aborted records that follow what was printed: other tools
// would count them as lag.
void ConsumeRun::pass_markers(const client::Consumer& consumer) {
  for (auto& [partition, passed] : passed_) {
    const base::Offset position = consumer.position(partition).value_or(passed);
    if (std::exchange(passed, position) != position) positions_[partition] = position;
  }
}

// What was printed, once it is written. It stays in `positions_` while another attempt may help.
rt::Task<ClientResult<void>> ConsumeRun::commit(client::GroupMember& member) {
  if (positions_.empty()) co_return {};
  std::vector<client::GroupOffset> offsets;
  for (const auto& [partition, offset] : positions_) {
    offsets.push_back({.partition = partition, .offset = offset, .metadata = {}});
  }
  while (!co_await out_.finish_by(cluster_->loop().now() + kReaderTimeAtRebalance)) {
    if (member.must_join()) co_return {};
  }
  if (!co_await out_.deliver()) co_return {};
  const Result done = co_await member.commit(std::move(offsets));
  if (!done && client::Cluster::worth_retrying(done.error())) co_return done;
  positions_.clear();
  if (done || has_lost_place(done.error())) co_return {};
  co_return done;
}

rt::Task<ClientResult<void>> ConsumeRun::commit_last(client::GroupMember& member) {
  for (client::Attempts attempts(*cluster_, cluster_->loop().now() + kLastCommitTime);;) {
    Result done = co_await commit(member);
    const bool again = !done && client::Cluster::worth_retrying(done.error());
    if (again && co_await attempts.pause()) continue;
    if (!done)
      done.error().message += "; records read since the last commit will be delivered again";
    co_return done;
  }
}

// --- Records ------------------------------------------------------------------------------------

bool ConsumeRun::enough() const {
  return interrupted_.stop_requested() || out_.closed() ||
         (plan_.count && printed_ >= *plan_.count);
}

bool ConsumeRun::over(const client::Consumer& consumer) const {
  return enough() || (end_known_ && consumer.reached_ends());
}

// A time to come has no offset yet: the end is looked for when it has come.
rt::Task<ClientResult<void>> ConsumeRun::set_end(client::Consumer& consumer) {
  if (!plan_.until || end_known_) co_return {};
  const bool to_come = plan_.until->kind == Start::kTimestamp &&
                       cluster_->loop().wall_now() < base::Timestamp(plan_.until->value);
  if (to_come) co_return {};
  CO_TRY(co_await consumer.read_until(*plan_.until));
  end_known_ = true;
  // An offset to come is waited for on purpose.
  if (plan_.until->kind != Start::kOffset) {
    held_back_notice_at_ = cluster_->loop().now() + kHeldBackNoticeTime;
  }
  co_return {};
}

rt::Task<ClientResult<void>> ConsumeRun::step(client::Consumer& consumer) {
  rt::Loop& loop = cluster_->loop();
  CO_TRY(co_await set_end(consumer));
  if (out_.text().size() >= kFlushBytes) {
    co_await out_.flush(loop.now() + kPollTime);
    co_return {};
  }
  auto batch = CO_TRY(co_await consumer.poll(loop.now()));
  if (!batch) {
    // Nothing is here: what was made goes out before the wait.
    co_await out_.flush(loop.now() + kPollTime);
    batch = CO_TRY(co_await consumer.poll(loop.now() + kPollTime));
  }
  if (!batch && !over(consumer)) {
    out_.check_reader();
    if (printed_ == 0 && consumer.caught_up()) say_waiting();
    if (loop.now() >= held_back_notice_at_) say_held_back(consumer);
  }
  if (batch) CO_TRY(co_await print(&*batch));
  if (progress_.due()) show_progress(consumer);
  co_return {};
}

rt::Task<ClientResult<void>> ConsumeRun::print(client::ConsumedBatch* batch) {
  const base::TopicPartition& partition = batch->partition();
  record::RecordView record;
  base::Offset next = batch->next_offset();
  while (CO_TRY(batch->next(record))) {
    count_read(record);
    if (!try_decode(partition, RecordPart::kKey, record)) {
      CO_TRY(co_await decode(&partition, RecordPart::kKey, &record));
    }
    if (!plan_.filter.passes(record)) continue;
    if (!try_decode(partition, RecordPart::kValue, record)) {
      CO_TRY(co_await decode(&partition, RecordPart::kValue, &record));
    }
    append(partition, record);
    // A few bytes may decode to many.
    if (plan_.decoding != nullptr && out_.text().size() >= kFlushBytes) co_await out_.flush();
    if (++printed_ != plan_.count) continue;
    next = record.offset + 1;
    if (next < batch->next_offset()) passed_.erase(partition);
    break;
  }
  if (!plan_.group.empty()) positions_[partition] = next;
  co_return {};
}

void ConsumeRun::count_read(const record::RecordView& record) {
  ++read_.records;
  read_.bytes += (record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0);
}

bool ConsumeRun::try_decode(const base::TopicPartition& partition, RecordPart part,
                            record::RecordView& record) const {
  return plan_.decoding == nullptr ||
         !(part == RecordPart::kKey ? plan_.uses_keys : plan_.uses_values) ||
         plan_.decoding->try_decode(partition, part, record);
}

rt::Task<ClientResult<void>> ConsumeRun::decode(const base::TopicPartition* partition,
                                                RecordPart part, record::RecordView* record) {
  auto decoded = co_await plan_.decoding->decode(partition, part, record);
  if (decoded) co_return {};
  // The group goes on with this record.
  if (!plan_.group.empty()) positions_[*partition] = record->offset;
  const bool stopped = decoded.error().kind == schema_client::ErrorKind::kStopped;
  co_return client::fail(stopped ? ClientErrorKind::kStopped : ClientErrorKind::kConnection,
                         std::move(decoded.error().message));
}

void ConsumeRun::append(const base::TopicPartition& partition, const record::RecordView& record) {
  out_.begin_record();
  std::string& out = out_.text();
  if (plan_.format) {
    plan_.format->append(partition, record, out);
  } else if (plan_.decoding != nullptr) {
    append_record_json(partition, record, out, plan_.decoding->schemas());
  } else {
    append_record_json(partition, record, out);
  }
  if (!plan_.format) out += '\n';
  if (!plan_.hint) return;
  auto hint = plan_.uses_values ? decoding_hint(record, RecordPart::kValue) : std::nullopt;
  if (!hint && plan_.uses_keys) hint = decoding_hint(record, RecordPart::kKey);
  if (!hint) return;
  plan_.hint = false;
  progress_.clear();
  print_error(*hint);
}

void ConsumeRun::say_waiting() {
  if (!std::exchange(plan_.say_waiting, false)) return;
  progress_.clear();
  const bool from_end =
      plan_.from.kind == Start::kLatest && plan_.group.empty() && plan_.share_group.empty();
  print_error(std::string("waiting for new records; ") +
              (from_end ? "--from-beginning shows the old ones too, " : "") + "Ctrl-C ends");
}

void ConsumeRun::say_held_back(const client::Consumer& consumer) {
  const auto partition = consumer.held_back();
  if (!partition || !plan_.awaits_transactions) return;
  held_back_notice_at_ = base::kNever;
  progress_.clear();
  print_error("waiting for an open transaction in " + partition->to_string() +
              "; `moldau txn describe` shows it, and --isolation read_committed ends before it");
}

void ConsumeRun::show_progress(const client::Consumer& consumer) {
  progress_.show(
      read_, end_known_
                 ? ", " + human_count(static_cast<std::uint64_t>(consumer.remaining())) + " to go"
                 : std::string());
}

}  // namespace moldau::cmd
