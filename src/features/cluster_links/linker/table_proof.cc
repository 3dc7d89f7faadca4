#include "linker/table_proof.h"

#include <algorithm>
#include <array>
#include <utility>

#include "config/link_filling.h"
#include "record/divergence.h"
#include "record/placeholder.h"
#include "rt/call_all.h"
#include "rt/work.h"

namespace moldau::linker {
namespace {

constexpr std::size_t kTableSearchesAtOnceMax = 8;
// So that a large table does not hold up its link.
constexpr int kTableReadsInVainMax = 16;
constexpr std::int64_t kTableOffsetsInReadMax = 1 << 10;
constexpr std::int64_t kTableBytesPerOffset = 1 << 10;
constexpr std::int32_t kTableScanBytes = 4 << 20;
constexpr base::Duration kTableScanInRoundMax = std::chrono::seconds(1);

// The table in one cluster.
struct TableCopy {
  client::Cluster* cluster = nullptr;
  base::TopicName name;
  base::TopicId id;
  links::Offsets starts;
  links::Offsets ends;

  [[nodiscard]] WantedBatches at(std::size_t partition, base::Offset from,
                                 std::int32_t bytes) const {
    const base::PartitionIndex index(static_cast<std::int32_t>(partition));
    return {.topic = name, .topic_id = id, .partition = index, .from = from, .bytes_max = bytes};
  }
};

rt::Task<bool> learn_edges(TableCopy* copy) {
  const std::vector<base::TopicName> names = {copy->name};
  if (!co_await copy->cluster->refresh(names, copy->cluster->default_deadline())) co_return false;
  copy->starts = (co_await offsets_at(copy->cluster, names, Edge::kStart))[copy->name];
  copy->ends = (co_await offsets_at(copy->cluster, names, Edge::kEnd))[copy->name];
  co_return !copy->starts.empty() && !copy->ends.empty();
}

rt::Task<std::expected<base::Offset, std::string>> shown_upto(const TableCopy* own,
                                                              const TableCopy* theirs,
                                                              std::size_t partition,
                                                              base::Offset boundary) {
  const std::string which = "Partition " + std::to_string(partition);
  const std::array edges = {
      links::offset_at(own->starts, partition), links::offset_at(theirs->starts, partition),
      links::offset_at(own->ends, partition), links::offset_at(theirs->ends, partition)};
  if (std::ranges::min(edges) < base::Offset(0)) {
    co_return std::unexpected(which + ": A leader has not told its offsets.");
  }
  const base::Offset upto = std::min({edges[2], edges[3], boundary});
  record::DivergenceSearch search(std::max(edges[0], edges[1]), upto, kTableReadsInVainMax);
  while (const std::optional<base::Offset> at = search.next()) {
    const auto bytes = static_cast<std::int32_t>(
        std::min(search.upto() - *at, kTableOffsetsInReadMax) * kTableBytesPerOffset);
    auto here = co_await fetch_batches(own->cluster, own->at(partition, *at, bytes));
    if (!here) co_return std::unexpected(which + " here: " + here.error());
    auto there = co_await fetch_batches(theirs->cluster, theirs->at(partition, *at, bytes));
    if (!there) co_return std::unexpected(which + " at the source: " + there.error());
    auto compare = [ours = std::move(*here), others = std::move(*there), upto] {
      return record::compare_reads(ours, others, upto);
    };
    search.take(co_await rt::run_work(own->cluster->loop(), std::move(compare)));
  }
  co_return search.common_end().value_or(base::Offset(0));
}

// The table is copied afresh, so what damage has taken from the source has to be saved as well.
// Lowers each of `shown` to the first such record.
rt::Task<std::expected<links::Offsets, std::string>> before_damage(const TableCopy* theirs,
                                                                   links::Offsets shown,
                                                                   links::Offsets* scanned) {
  const base::Instant deadline = theirs->cluster->loop().now() + kTableScanInRoundMax;
  scanned->resize(shown.size(), base::Offset(0));
  bool advanced = false;
  for (std::size_t i = 0; i < shown.size(); ++i) {
    base::Offset& at = (*scanned)[i];
    for (at = std::max(at, links::offset_at(theirs->starts, i)); at < shown[i];) {
      const std::string which = "Partition " + std::to_string(i) +
                                " at the source is read up to offset " +
                                std::to_string(at.value()) + ".";
      if (advanced && theirs->cluster->loop().now() >= deadline) co_return std::unexpected(which);
      const auto batches =
          co_await fetch_batches(theirs->cluster, theirs->at(i, at, kTableScanBytes));
      if (!batches) co_return std::unexpected(which + " " + batches.error());
      if (batches->empty()) co_return std::unexpected(which);
      for (const record::BatchView& batch : *batches) {
        if (record::is_placeholder(batch.header())) shown[i] = std::min(shown[i], at);
        if (at >= shown[i]) break;
        at = batch.header().next_offset();
        advanced = true;
      }
    }
  }
  co_return shown;
}

rt::Task<std::expected<links::Offsets, std::string>> shown_of_table(
    TableCopy own, TableCopy theirs, std::vector<const links::PartitionReport*> reports,
    links::Offsets boundary, links::Offsets* scanned) {
  links::Offsets shown(reports.size(), base::Offset(0));
  std::vector<std::size_t> doubted;
  for (std::size_t i = 0; i < reports.size(); ++i) {
    // The others keep their records. A fenced topic still takes the markers of its transactions.
    const base::Offset end = reports[i]->end + std::int64_t{reports[i]->open_transactions};
    if (end > links::offset_at(boundary, i)) doubted.push_back(i);
  }
  if (doubted.empty()) co_return shown;
  if (own.cluster == nullptr || !co_await learn_edges(&own)) {
    co_return std::unexpected("This cluster has not told its offsets.");
  }
  if (!co_await learn_edges(&theirs)) {
    co_return std::unexpected("The source has not told its offsets.");
  }
  rt::Loop& loop = own.cluster->loop();
  for (std::size_t first = 0; first < doubted.size(); first += kTableSearchesAtOnceMax) {
    rt::CallAll<std::expected<base::Offset, std::string>> searches(loop);
    for (std::size_t i = first; i < std::min(first + kTableSearchesAtOnceMax, doubted.size());
         ++i) {
      searches.add(loop,
                   shown_upto(&own, &theirs, doubted[i], links::offset_at(boundary, doubted[i])));
    }
    const auto found = co_await searches;
    for (std::size_t i = 0; i < found.size(); ++i) {
      if (!found[i]) co_return std::unexpected(found[i].error());
      shown[doubted[first + i]] = *found[i];
    }
  }
  co_return co_await before_damage(&theirs, std::move(shown), scanned);
}

}  // namespace

rt::Task<> prove_table(LocalCluster* local_cluster, client::Cluster* source_cluster,
                       const links::SourceTopic* source, links::LocalTopic local,
                       const links::Reports* reports, links::Plan* plan, TableScans* scans) {
  if (plan->changes.empty()) co_return;
  links::TopicState next = links::state_after(local.settings(), plan->changes.front());
  auto* saving = std::get_if<links::Saving>(&next.phase);
  if (saving == nullptr) co_return;
  links::Change change = std::move(std::exchange(plan->changes, {}).front());
  // The search may take a while, and writes must end now.
  if (local.state() == config::LinkState::kOpen) {
    plan->changes.push_back(
        local.step_to(links::Fenced{{source->cluster_id, source->id, INT64_MAX}}));
    co_return;
  }
  if (config::is_filling(source->linked)) {
    plan->problem =
        "It waits, because the source is a mirror that is not whole yet. Run moldau link describe "
        "there.";
    co_return;
  }
  std::vector<const links::PartitionReport*> leaders = reports->all_of(local);
  if (leaders.empty()) co_return;
  const auto shown = co_await shown_of_table(
      {.cluster = local_cluster->client().get(), .name = source->name, .id = local.id()},
      {.cluster = source_cluster, .name = source->name, .id = source->id}, std::move(leaders),
      saving->boundary, &(*scans)[local.id()]);
  if (!shown) {
    plan->problem = "It fails back when it has been compared with the source. " + shown.error();
    co_return;
  }
  scans->erase(local.id());
  saving->shown = *shown;
  // Only zeros lie beyond the boundary's list, and without them it is no longer than that.
  if (!links::can_store(saving->shown)) saving->shown.resize(saving->boundary.size());
  local.write(change, next);
  plan->changes.push_back(std::move(change));
}

}  // namespace moldau::linker
