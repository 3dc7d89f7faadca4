// The part of LoopLinks that gives each replica of a mirror its cut, and finds a leader's tail.
#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "linker/append_rules.h"
#include "linker/loop_links.h"
#include "links/batches.h"
#include "links/trim_plan.h"

namespace moldau::linker {
namespace {

constexpr std::size_t kTailReadBytes = 1 << 20;

}  // namespace

void LoopLinks::move_cuts(const metadata::Image& image, const links::LocalTopic& topic) {
  for (const auto& [index, registration] : topic.topic().partitions) {
    broker::Partition* partition = replicas_->partitions().find_awake({topic.id(), index});
    if (partition == nullptr || !partition->live()) continue;
    storage::LogOptions options = partition->log()->options();
    set_cut(options, image, topic, index);
    if (options != partition->log()->options()) partition->cut_moved();
  }
}

void LoopLinks::tell_tail(const links::LocalTopic& topic, const broker::Partition& partition,
                          links::PartitionReport& told) {
  const storage::Log& log = *partition.log();
  // The partition's settings may be ahead of the image, or behind it.
  told.step = std::min(told.step, topic.step());
  if (links::trim_stage(topic) != links::Trim::Stage::kFinding) {
    std::map<base::ProducerId, base::Offset> open;
    for (const auto& [began, id] : log.producers().open_transactions()) open[id] = began;
    if (!open.empty()) told.tail = links::Tail::of(told.end, std::move(open)).text();
    return;
  }
  const TailSearchKey terms{told.leader_epoch, told.step, log.options().cut_end, log.end_offset()};
  if (!log.held_for_cut()) {
    told.tail_beyond = terms.cut_end;
    return;
  }
  const auto [at, is_new] = tails_.try_emplace({partition.id(), terms});
  if (is_new) return scope_.spawn(find_tail(partition.id(), terms));
  if (const std::optional<std::string>& found = at->second) {
    told.tail_beyond = terms.cut_end;
    told.tail = *found;
  }
}

rt::Task<> LoopLinks::find_tail(base::TopicIdPartition id, TailSearchKey terms) {
  // One at a time, for the memory of the reads.
  const auto turn = co_await finding_.lock();
  links::TailSearch search(terms.cut_end);
  std::optional<links::Tail> tail;
  for (base::Offset from = base::kNoOffset; !tail && from < terms.log_end;) {
    broker::Partition* partition = scope_.stop_requested() ? nullptr : ready(id);
    links::Batches batches;
    if (partition != nullptr && tails_.contains({id, terms})) {
      const broker::Partition::Use use(*partition);
      storage::Log* log = partition->log();
      if (from == base::kNoOffset) {
        from = base::planted(base::PlantedBug::kStableBeyondCut) ? base::Offset(0)
                                                                 : log->last_stable_offset();
      }
      from = std::max(from, log->log_start_offset());
      if (from >= terms.log_end) break;
      const auto read =
          co_await log->read({.from = from, .upto = terms.log_end, .bytes_max = kTailReadBytes});
      if (read) batches = links::whole_batches(read->batches).value_or(links::Batches());
    }
    if (batches.empty()) {
      // The next report tries again.
      tails_.erase({id, terms});
      co_return;
    }
    for (std::size_t i = 0; !tail && i < batches.size(); ++i)
      tail = search.take(batches[i].stored());
    from = batches.back().header().next_offset();
  }
  tails_[{id, terms}] = tail ? tail->text() : "";
}

}  // namespace moldau::linker
