#include "coord/internal/appends.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "coord/internal/response_error.h"
#include "coord/internal/sequel.h"
#include "coord/internal/shard.h"

namespace moldau::coord {
namespace {

template <class T>
void move_all(std::vector<T>& from, std::vector<T>& to) {
  to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
  from.clear();
}

void fail(Shard& shard, Step& step, Appends::Entry& entry, const AppendOutcome& outcome) {
  for (Sequel& sequel : entry.sequels) follow(shard, step, sequel, outcome);
  for (Answer& answer : entry.answers) refuse_held_back(answer.response, outcome.error);
  move_all(entry.answers, step.answers);
}

}  // namespace

void replay_so_far(Shard& shard, Step& step) {
  if (!step.first_change) step.first_change = shard.durable.next_change();
  const Author author = step.producer ? Author{step.producer->id, step.producer->epoch} : Author();
  for (; step.replayed < step.records.size(); ++step.replayed) {
    shard.durable.replay(step.records[step.replayed], author, false);
  }
}

void respond_when_settled(const Shard& shard, Step& step, const base::GroupId& id, Answer answer) {
  const GroupEntry* entry = shard.durable.entry(id);
  const bool settled = entry == nullptr || (entry->group.settled() && entry->consumer_changes == 0);
  (settled && step.records.empty() ? step.answers : step.held_back).push_back(std::move(answer));
}

Output finish(Shard& shard, Step step) {
  Appends& appends = shard.appends;
  Output output;
  Appends::Entry entry;
  entry.first_change = step.first_change.value_or(shard.durable.next_change());
  entry.deadline = step.moment.now + shard.settings.commit_timeout;
  if (!step.records.empty() || step.marker) {
    entry.batch = appends.next_batch++;
    entry.of_producer = step.producer || step.marker;
    output.append.emplace(Append{.batch = entry.batch,
                                 .records = encode(step.records),
                                 .producer = step.producer,
                                 .marker = step.marker});
    replay_so_far(shard, step);
    if (step.marker)
      shard.durable.replay_marker(step.marker->producer_id, step.marker->commit, false);
  } else {
    ASSERT(step.sequels.empty());
    if (appends.entries.empty()) {
      move_all(step.held_back, step.answers);
    } else {
      entry.batch = appends.entries.back().batch;
    }
  }
  if (output.append || !step.held_back.empty()) {
    entry.end_change = shard.durable.next_change();
    entry.answers = std::move(step.held_back);
    entry.sequels = std::move(step.sequels);
    appends.entries.push_back(std::move(entry));
  }
  output.answers = std::move(step.answers);
  output.notes = std::move(step.notes);
  output.group_refused = step.group_refused;
  return output;
}

void settle_appends(Shard& shard, Step& step, std::uint64_t batch) {
  Appends& appends = shard.appends;
  while (!appends.entries.empty() && appends.entries.front().batch <= batch) {
    Appends::Entry entry = std::move(appends.entries.front());
    appends.entries.pop_front();
    if (appends.expired > 0) --appends.expired;
    shard.durable.settle(entry.end_change);
    for (Sequel& sequel : entry.sequels) {
      follow(shard, step, sequel, {.fate = Fate::kCommitted, .error = wire::ErrorCode::kNone});
    }
    move_all(entry.answers, step.answers);
  }
}

void refuse_appends(Shard& shard, Step& step, std::uint64_t batch, wire::ErrorCode error) {
  ASSERT(batch != kLoadedBatch);
  Appends& appends = shard.appends;
  // That a producer is fenced must not be said to the clients whose appends came after its own.
  const auto first = std::ranges::lower_bound(appends.entries, batch, {}, &Appends::Entry::batch);
  const auto kept = static_cast<std::size_t>(first - appends.entries.begin());
  const bool personal = first != appends.entries.end() && first->of_producer;
  // The newest first: what an older batch has taken away comes back when its successor is gone.
  while (!appends.entries.empty() && appends.entries.back().batch >= batch) {
    Appends::Entry entry = std::move(appends.entries.back());
    appends.entries.pop_back();
    shard.durable.undo(entry.first_change);
    const bool bystander = personal && appends.entries.size() > kept;
    fail(shard, step, entry,
         {.fate = Fate::kRefused,
          .error = bystander ? wire::ErrorCode::kCoordinatorNotAvailable : error});
  }
  appends.expired = std::min(appends.expired, appends.entries.size());
}

void expire_appends(Shard& shard, Step& step) {
  Appends& appends = shard.appends;
  const AppendOutcome outcome{.fate = Fate::kTimedOut, .error = wire::ErrorCode::kRequestTimedOut};
  while (appends.wake_at() <= step.moment.now) {
    Appends::Entry& entry = appends.entries[appends.expired];
    ++appends.expired;
    fail(shard, step, entry, outcome);
  }
}

}  // namespace moldau::coord
