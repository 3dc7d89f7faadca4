// The visits, the wait and the confirmations of one request.
#include "share_leader/share_work.h"

#include <algorithm>
#include <utility>

#include "replication/route.h"
#include "rt/call.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "rt/work.h"
#include "share_leader/unpack.h"

namespace moldau::broker::share_leader {
namespace {

// A fetch waits so long for a state that is being loaded or a read of the disk, whatever its
// max_wait_ms. Otherwise one that never waits might never get a record.
constexpr base::Duration kBusyWait = std::chrono::milliseconds(500);
// A member that holds up a key waits for that part of the time for which it has had its records,
// and at least for the minimum. So a slow member fetches ever more rarely.
constexpr int kHeldTimeToWait = 4;
constexpr base::Duration kHolderWaitMin = std::chrono::milliseconds(5);

// A fetch that waits for the share partitions of one loop.
class ShareWaiter {
 public:
  explicit ShareWaiter(rt::Loop& loop) : signal(loop) {}
  ShareWaiter(const ShareWaiter&) = delete;
  ShareWaiter& operator=(const ShareWaiter&) = delete;
  ~ShareWaiter() {
    for (const auto& partition : partitions_) partition->remove_waiter(signal);
  }
  // A share partition stays while it has a waiter, so once is enough.
  void watch(std::shared_ptr<SharePartition> partition) {
    partition->add_waiter(signal);
    partitions_.push_back(std::move(partition));
  }

  rt::Signal signal;

 private:
  std::vector<std::shared_ptr<SharePartition>> partitions_;
};

}  // namespace

bool ShareWork::Part::has_tickets() const {
  return std::ranges::any_of(
      items, [](const ShareItem* item) { return item->acknowledged || item->fence || item->cuts; });
}

bool ShareWork::Part::has_records() const {
  return std::ranges::any_of(items, [](const ShareItem* item) { return !item->acquired.empty(); });
}

ShareWork::ShareWork(LoopShares& shares, ShareTerms terms)
    : shares_(&shares),
      terms_(std::move(terms)),
      began_(shares.loop().now()),
      left_(terms_.acquire),
      hold_(shares.shard().answer_budget()) {}

void ShareWork::add(ShareItem& item) {
  const auto& loops = shares_->node().loops;
  LoopShares* there = loops[loop_of(item.id, loops.size())].get();
  const auto known = std::ranges::find(parts_, there, &Part::shares);
  Part& part = known != parts_.end() ? *known : parts_.emplace_back(Part{there});
  part.items.push_back(&item);
}

rt::Task<> ShareWork::call(Part* part, rt::Task<> task) {
  co_await rt::call(shares_->loop(), part->shares->loop(), std::move(task));
}

rt::Task<> ShareWork::run(rt::StopToken token) {
  for (Part& part : parts_) {
    const bool needed = !has_records_ || left_.records_max > 0 ||
                        std::ranges::any_of(part.items, [](const ShareItem* item) {
                          return item->joins || !item->batches.empty();
                        });
    if (needed) co_await call(&part, visit_here(&part, &part == &parts_.back()));
  }
  if (waits()) co_await wait(token);
  if (std::ranges::any_of(parts_, &Part::has_tickets)) co_await confirm(token);
}

// A gateway stops the token when it has records of another leader, whose locks run already.
rt::Task<> ShareWork::confirm(rt::StopToken token) {
  rt::Scope grace(shares_->loop());
  {
    const rt::OnStop hurry(token, [&] {
      if (terms_.confirm_grace) {
        grace.spawn(end_confirming_after(*terms_.confirm_grace, grace.token()));
      }
    });
    // The writes run side by side, so waiting for one after the other takes no longer.
    for (Part& part : parts_) {
      if (part.has_tickets()) co_await call(&part, confirm_here(&part));
    }
  }
  co_await grace.stop_and_join();
}

rt::Task<> ShareWork::end_confirming_after(base::Duration grace, rt::StopToken done) {
  if (!co_await rt::sleep_for(shares_->loop(), grace, done)) co_return;
  for (Part& part : parts_) co_await call(&part, end_confirming_here(&part));
}

rt::Task<> ShareWork::end_confirming_here(Part* part) {
  part->confirms_no_more = true;
  if (part->confirming != nullptr) part->confirming->request_stop();
  co_return;
}

bool ShareWork::waits() const {
  return !has_records_ && std::ranges::any_of(parts_, [this](const Part& part) {
    return part.fetches && (part.busy || terms_.bytes_min > 1 || terms_.deadline > began_);
  });
}

rt::Task<> ShareWork::visit_here(Part* part, bool is_last) {
  for (ShareItem* item : part->items) {
    // The member may hold a lock that this leader inherits.
    if (!item->batches.empty() && part->shares->settings(terms_.group)->rules.ordered) {
      const auto partition = part->shares->find_or_make(key_of(*item), terms_.owner);
      if (partition) co_await (*partition)->await_load(began_ + kShareStatePatience);
    }
  }
  for (ShareItem* item : part->items) {
    if (!item->batches.empty()) acknowledge(*part, *item);
    if (item->joins) {
      if (const auto partition = part->shares->find(key_of(*item))) partition->join();
    }
    part->fetches = part->fetches || item->fetches;
  }
  if (terms_.bytes_min <= 1) acquire(*part);
  if (is_last && !waits() && !terms_.confirm_grace) co_await confirm_here(part);
}

void ShareWork::acknowledge(Part& part, ShareItem& item) const {
  item.acknowledge_problem = part.shares->check_leader(item.id);
  if (item.acknowledge_problem) return;
  const auto partition = part.shares->find(key_of(item));
  const auto runs = share::runs_of(item.batches);
  if (!runs) UNREACHABLE();
  if (partition == nullptr) {
    item.acknowledge_problem = {wire::ErrorCode::kUnknownTopicOrPartition,
                                "This leader has delivered no record of the partition lately."};
  } else if (auto ticket = partition->acknowledge(terms_.acquire.holder->member, *runs)) {
    item.acknowledged = *ticket;
  } else {
    item.acknowledge_problem = std::move(ticket.error());
  }
}

std::shared_ptr<SharePartition> ShareWork::prepare(Part& part, ShareItem& item, Outlook& outlook,
                                                   bool& may_read) const {
  auto partition = part.shares->find_or_make(key_of(item), terms_.owner);
  outlook = partition ? (*partition)->prepare(terms_.acquire.records_max, may_read)
                      : Outlook{.problem = partition.error()};
  if (!outlook.problem) return std::move(*partition);
  item.fetch_problem = std::move(outlook.problem);
  item.fetches = false;
  return nullptr;
}

void ShareWork::acquire(Part& part) {
  bool may_read = true;
  part.fetches = false;
  for (ShareItem* item : part.items) {
    if (left_.records_max <= 0 || (has_records_ && left_.bytes_max == 0)) return;
    if (!item->fetches) continue;
    Outlook outlook;
    const auto partition = prepare(part, *item, outlook, may_read);
    if (partition == nullptr) continue;
    part.fetches = true;
    part.busy = part.busy || outlook.busy;
    if (outlook.bytes > 0) acquire(*partition, *item);
  }
}

void ShareWork::acquire(SharePartition& partition, ShareItem& item) {
  left_.from = base::Offset(0);
  for (bool may_read = false;;) {
    left_.has_records = !item.acquired.empty();
    left_.has_others = has_records_;
    left_.first_may_exceed = !has_records_;
    const share::Acquisition got = partition.acquire(left_, item.records);
    for (const share::Acquired& range : got.ranges)
      share::append_range(item.acquired, range, left_);
    left_.records_max = got.alone ? 0 : left_.records_max - got.records;
    left_.bytes_max -= std::min(left_.bytes_max, got.bytes);
    has_records_ = has_records_ || got.records > 0;
    hold_.set(hold_.bytes() + got.bytes);
    left_.from = std::max(left_.from, got.upto);
    item.cuts = item.cuts || (partition.is_scheduled() && got.records < got.carried);
    // Each time, since a look at the clock between two acquisitions may finish a record.
    if (got.records > 0) item.fence = partition.fence(item.fence ? item.fence : item.acknowledged);
    if (got.complete || left_.records_max <= 0) return;
    if (partition.prepare(left_.records_max, may_read, left_.from).bytes == 0) return;
  }
}

rt::Task<> ShareWork::wait(rt::StopToken token) {
  if (parts_.size() == 1 && parts_.front().shares == shares_) {
    co_return co_await wait_here(&parts_.front(), token);
  }
  rt::Event enough(shares_->loop());
  rt::Scope calls(shares_->loop());
  for (Part& part : parts_) {
    part.returned = !part.fetches;
    if (part.fetches) calls.spawn(wait_on(&part, &enough));
  }
  co_await enough.wait(token);
  for (Part& part : parts_) {
    if (!part.returned) calls.spawn(call(&part, end_here(&part)));
  }
  co_await calls.join();
}

rt::Task<> ShareWork::wait_on(Part* part, rt::Event* enough) {
  co_await call(part, wait_here(part, {}));
  part->returned = true;
  if (part->urgent || std::ranges::all_of(parts_, &Part::returned)) enough->set();
}

// franz-go fetches ahead, and sends no acknowledgement while a fetch is under way. That fetch would
// wait for records that only the acknowledgement behind it can free.
base::Instant ShareWork::deadline_in(const SharePartition& partition) const {
  const auto since = partition.holds_up_since(terms_.acquire.holder->member);
  if (!since) return terms_.deadline;
  // A lock seems to begin in the future after the group's lock duration was shortened.
  const base::Duration held = std::chrono::abs(began_ - *since);
  return std::min(terms_.deadline, began_ + std::max(kHolderWaitMin, held / kHeldTimeToWait));
}

rt::Task<> ShareWork::wait_here(Part* part, rt::StopToken token) {
  rt::Loop& loop = part->shares->loop();
  ShareWaiter waiter(loop);
  part->waiting = &waiter.signal;
  for (bool first = true; !part->ended && !token.stop_requested(); first = false) {
    bool may_read = true;
    bool busy = false;
    std::size_t bytes = 0;
    base::Instant deadline = terms_.deadline;
    for (ShareItem* item : part->items) {
      if (!item->fetches) continue;
      Outlook outlook;
      auto partition = prepare(*part, *item, outlook, may_read);
      part->urgent = part->urgent || partition == nullptr;
      if (partition != nullptr) deadline = std::min(deadline, deadline_in(*partition));
      if (first && partition != nullptr) waiter.watch(std::move(partition));
      busy = busy || outlook.busy;
      bytes += std::min(outlook.bytes, terms_.acquire.bytes_max);
    }
    const bool due = part->urgent || loop.now() >= deadline;
    if (bytes > 0 && (due || bytes * parts_.size() >= terms_.bytes_min)) {
      if (!claimed_.exchange(true)) acquire(*part);
      if (!first) loop.count_reader_woken();
      part->urgent = true;
    }
    const base::Instant until = busy && due ? std::max(deadline, began_ + kBusyWait) : deadline;
    if (part->urgent || loop.now() >= until) {
      part->urgent = part->urgent || deadline < terms_.deadline;
      break;
    }
    co_await waiter.signal.wait(until, token);
  }
  part->waiting = nullptr;
}

rt::Task<> ShareWork::end_here(Part* part) {
  part->ended = true;
  if (part->waiting != nullptr) part->waiting->notify_all();
  co_return;
}

// The state write is under way meanwhile.
rt::Task<> ShareWork::cut_here(Part* part) {
  for (ShareItem* item : part->items) {
    if (!std::exchange(item->cuts, false)) continue;
    item->records = co_await rt::run_work(
        part->shares->loop(), [item] { return cut_batches(item->records, item->acquired); });
  }
}

rt::Task<> ShareWork::confirm_here(Part* part) {
  if (std::ranges::any_of(part->items, &ShareItem::cuts)) co_await cut_here(part);
  const base::Instant deadline =
      std::max(part->shares->loop().now() + kBusyWait, began_ + kShareStatePatience);
  rt::StopSource stop;
  const rt::StopToken token(stop);
  if (part->confirms_no_more) stop.request_stop();
  part->confirming = &stop;
  for (ShareItem* item : part->items) {
    const std::optional<Ticket> acknowledged = std::exchange(item->acknowledged, std::nullopt);
    const std::optional<Ticket> fence = std::exchange(item->fence, std::nullopt);
    if (!acknowledged && !fence) continue;
    const auto partition = part->shares->find(key_of(*item));
    Problem problem{wire::ErrorCode::kNotLeaderOrFollower};
    if (acknowledged) {
      if (partition != nullptr)
        problem = co_await partition->confirm(*acknowledged, deadline, token);
      item->acknowledge_problem = problem;
    }
    if (!fence) continue;
    if (partition != nullptr) problem = co_await partition->confirm(*fence, deadline, token);
    if (!problem) continue;
    give_back(*part, *item);
    // The Java client would end with an exception at the coordinator's error.
    if (problem.error != wire::ErrorCode::kCoordinatorNotAvailable) item->fetch_problem = problem;
  }
  part->confirming = nullptr;
}

rt::Task<> ShareWork::deliver() {
  for (Part& part : parts_) {
    if (part.has_records()) co_await call(&part, deliver_here(&part));
  }
}

rt::Task<> ShareWork::deliver_here(Part* part) {
  for (ShareItem* item : part->items) {
    if (item->acquired.empty()) continue;
    const auto partition = part->shares->find(key_of(*item));
    if (partition == nullptr || !partition->deliver(*terms_.acquire.holder, item->acquired)) {
      give_back(*part, *item);
    }
  }
  co_return;
}

rt::Task<> ShareWork::give_back() {
  for (Part& part : parts_) co_await call(&part, give_back_here(&part));
}

rt::Task<> ShareWork::give_back_here(Part* part) {
  for (ShareItem* item : part->items) give_back(*part, *item);
  co_return;
}

void ShareWork::give_back(Part& part, ShareItem& item) const {
  if (item.acquired.empty()) return;
  if (const auto partition = part.shares->find(key_of(item))) {
    partition->give_back(*terms_.acquire.holder);
  }
  item.acquired.clear();
  item.records = {};
}

}  // namespace moldau::broker::share_leader
