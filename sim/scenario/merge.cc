// The scenario "merge": three regions write the same two topics, and one is lost and rebuilt.
#include <algorithm>

#include <fmt/core.h>

#include "base/number_text.h"
#include "client/producer.h"
#include "config/link_settings.h"
#include "sim/scenario/linked_regions.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/regions.h"

namespace moldau::sim {
namespace {

constexpr std::int32_t kMergedPartitions = 2;
constexpr std::size_t kMergedKeys = 40;

using MergedTable = std::map<std::string, std::string>;
using MergedWrites = std::map<std::string, std::optional<std::string>>;

rt::Task<bool> write_to_table(client::ClusterOptions options, rt::Loop* loop, MergedWrites writes) {
  client::Cluster cluster(*loop, std::move(options));
  client::Producer producer(cluster, {});
  for (const auto& [key, value] : writes) {
    record::NewRecord one{.timestamp = loop->wall_now(), .key = base::as_bytes(key)};
    if (value) one.value = base::as_bytes(*value);
    static_cast<void>(co_await producer.send(base::TopicName("table"), one));
  }
  const bool done = (co_await producer.flush()).has_value();
  co_await producer.close();
  co_await cluster.close();
  co_return done;
}

class MergeWorld {
 public:
  explicit MergeWorld(const WorldOptions& options) : world_(options) {}

  WorldReport run() {
    static_cast<void>(world_.heal() && begin() && world_.disturb(5) && cut_off_one() &&
                      world_.disturb(2) && world_.stop_writers() && converge() && has_each_once() &&
                      loses_a_region() && last_writes_win() && deletes_while_cut_off() &&
                      lets_tombstones_go());
    return world_.report();
  }

 private:
  bool create_topics(std::size_t region) {
    return world_.create_topic(region, "chat", kMergedPartitions, {}) &&
           world_.create_topic(region, "table", kMergedPartitions,
                               {{"cleanup.policy", "compact"},
                                {"internal.segment.bytes", "1000"},
                                {"min.cleanable.dirty.ratio", "0.01"},
                                {"delete.retention.ms", "100"}});
  }

  bool link_soon(std::size_t into, std::size_t from) {
    return world_.run_for(up_to(world_.rng(), std::chrono::milliseconds(500))) &&
           world_.link(into, from, "merge", {{"conflicts", "true"}});
  }

  // Earlier writes would have no versions, and the links would refuse the table.
  bool write_table_once_merging(std::size_t region, std::size_t from) {
    const auto missing = [&] {
      const auto told = world_.status(region, from, "table");
      return told.state == wire::link_word::kMerging ? "" : told.state + ". " + told.problem;
    };
    if (!world_.await(missing, "an empty table does not join")) return false;
    world_.start_writer(region, "table", kMergedKeys);
    return true;
  }

  bool begin() {
    const std::size_t founder = world_.rng().below(kRegions);
    lost_ = world_.rng().below(kRegions);
    blank_ = world_.back_up(lost_);
    std::vector<std::pair<std::size_t, std::size_t>> mesh;
    for (std::size_t region = 0; region < kRegions; ++region) {
      if (!create_topics(region)) return false;
      // They write before there is any link, too.
      world_.start_writer(region, "chat");
      if (region == founder) world_.start_writer(region, "table", kMergedKeys);
      for (std::size_t from = 0; from < kRegions; ++from) {
        if (from == region) continue;
        const auto place = static_cast<std::ptrdiff_t>(world_.rng().below(mesh.size() + 1));
        mesh.emplace(mesh.begin() + place, region, from);
      }
    }
    return std::ranges::all_of(
               mesh, [this](const auto& pair) { return link_soon(pair.first, pair.second); }) &&
           write_table_once_merging((founder + 1) % kRegions, founder) &&
           write_table_once_merging((founder + 2) % kRegions, founder);
  }

  // Its last records have reached only one of the others. It comes back without topics and links.
  bool loses_a_region() {
    const std::size_t step = 1 + world_.rng().below(2);
    const std::size_t has = (lost_ + step) % kRegions;
    const std::size_t lacks = (has + step) % kRegions;
    world_.cut(lost_, lacks);
    world_.start_writer(lost_, "chat");
    world_.start_writer(lost_, "table", kMergedKeys);
    if (!world_.run_for(std::chrono::seconds(2)) || !world_.stop_writers() || !gets_all(has))
      return false;
    world_.restore(lost_, blank_);
    if (!gets_all(lacks) || !world_.heal() || !create_topics(lost_)) return false;
    for (std::size_t region = 0; region < kRegions; ++region) world_.start_writer(region, "chat");
    world_.start_writer(has, "table", kMergedKeys);
    if (!link_soon(lost_, lacks) || !link_soon(lost_, has) ||
        !write_table_once_merging(lost_, lacks)) {
      return false;
    }
    world_.loop().mark("region rebuilt");
    return world_.disturb(2) && world_.stop_writers() && converge() && has_each_once();
  }

  std::size_t cut_off_any() {
    const std::size_t region = world_.rng().below(kRegions);
    world_.cut(region, (region + 1) % kRegions);
    world_.cut(region, (region + 2) % kRegions);
    return region;
  }

  bool write(std::size_t region, MergedWrites writes) {
    return world_.run(
               write_to_table(world_.client_options(region), &world_.loop(), std::move(writes))) ||
           world_.fail("the table cannot be written");
  }

  // For much longer than tombstones are kept. Then the writes end, so none covers up a key that has
  // come back.
  bool cut_off_one() {
    cut_off_any();
    if (!world_.run_for(std::chrono::seconds(8))) return false;
    return world_.rng().chance(1, 3) || world_.stop_writers();
  }

  // Of the leaders, or of all replicas if they differ.
  std::set<MergedTable> tables_of(std::size_t region, std::int32_t partition, bool* tombstones) {
    std::set<MergedTable> tables;
    for (const ReplicaLog& log : world_.logs(region, "table", partition)) {
      MergedTable table;
      for (const LoggedRecord& one : log.records) {
        if (one.value) table[one.key] = *one.value;
        if (!one.value) table.erase(one.key);
        *tombstones = *tombstones || !one.value;
      }
      tables.insert(std::move(table));
    }
    return tables;
  }

  // Empty when all replicas of all regions have one table, which is `table_` then.
  std::string difference() {
    table_.clear();
    has_tombstones_ = false;
    for (std::int32_t partition = 0; partition < kMergedPartitions; ++partition) {
      std::set<MergedTable> all;
      for (std::size_t region = 0; region < kRegions; ++region) {
        all.merge(tables_of(region, partition, &has_tombstones_));
      }
      if (all.size() != 1) return fmt::format("partition {} has {} tables", partition, all.size());
      table_.insert(all.begin()->begin(), all.begin()->end());
    }
    return "";
  }

  bool converge() {
    // Twice, since a region passes on what it has imported.
    for (std::size_t turn = 0; turn < 2 * kRegions * kRegions; ++turn) {
      const std::size_t into = turn % kRegions;
      const std::size_t from = turn / kRegions % kRegions;
      if (into == from) continue;
      if (!world_.await_state(into, from, "chat", wire::link_word::kMerging) ||
          !world_.await_state(into, from, "table", wire::link_word::kMerging)) {
        return false;
      }
    }
    // Followers hear of the last high watermark later.
    const auto missing = [this] {
      std::string why = difference();
      if (!why.empty()) static_cast<void>(world_.run_for(std::chrono::seconds(2)));
      return why;
    };
    return world_.await(missing, "the tables do not converge");
  }

  // What is wrong with the region's log; empty when it has each acknowledged record once.
  std::string chat_problem(std::size_t region) {
    std::set<std::string> seen;
    for (std::int32_t partition = 0; partition < kMergedPartitions; ++partition) {
      std::map<std::string, std::int64_t> last;  // by producer
      const std::vector<ReplicaLog> logs = world_.logs(region, "chat", partition);
      for (const LoggedRecord& one : logs.empty() ? std::vector<LoggedRecord>() : logs[0].records) {
        const std::string value = one.value.value_or("");
        const std::size_t colon = value.rfind(':');
        const std::int64_t number = base::parse_integer(value.substr(colon + 1)).value_or(-1);
        const auto [before, is_first] = last.try_emplace(value.substr(0, colon), number);
        if (!seen.insert(value).second) return value + " has arrived twice";
        if (!is_first && std::exchange(before->second, number) > number) {
          return value + " has overtaken a record of its producer";
        }
      }
    }
    for (const auto& writer : world_.writers()) {
      if (writer->topic == "chat" && !std::ranges::includes(seen, writer->acknowledged))
        return "it lacks an acknowledged record";
    }
    return "";
  }

  bool gets_all(std::size_t region) {
    const auto missing = [&] {
      std::string why = chat_problem(region);
      if (!why.empty()) static_cast<void>(world_.run_for(std::chrono::seconds(2)));
      return why;
    };
    return world_.await(missing, fmt::format("the log of {} is wrong", kRegionNames.at(region)));
  }

  bool has_each_once() { return gets_all(0) && gets_all(1) && gets_all(2); }

  // Each region in turn overwrites or deletes every key, sooner than the clocks are apart.
  bool last_writes_win() {
    for (std::size_t region = 0; region < kRegions; ++region) {
      MergedWrites writes;
      MergedTable wanted;
      for (std::size_t i = 0; i <= kMergedKeys; ++i) {
        const std::string key = "key" + std::to_string(i);
        writes[key] = std::nullopt;
        if (world_.rng().chance(1, 2)) writes[key] = wanted[key] = kRegionNames.at(region);
      }
      if (!write(region, writes) || !converge()) return false;
      if (table_ != wanted) return world_.fail("a write has lost against one that it had seen");
    }
    return true;
  }

  // Compaction needs new records to run again.
  bool write_filler(std::size_t region) {
    MergedWrites filler;
    for (int i = 0; i < 12; ++i) filler["filler" + std::to_string(i)] = std::string(50, 'x');
    return write(region, std::move(filler));
  }

  bool deletes_while_cut_off() {
    const std::size_t region = cut_off_any();
    MergedWrites deletions;
    for (const auto& [key, value] : table_) {
      if (deletions.size() < 3) deletions[key] = std::nullopt;
    }
    // The first write answers the fetches that wait, and those responses arrive after the cut.
    if (!write_filler(region) || !world_.run_for(std::chrono::seconds(1)) ||
        !write(region, deletions))
      return false;
    for (int i = 0; i < 8; ++i) {
      if (!write_filler(region) || !world_.run_for(std::chrono::milliseconds(500))) return false;
    }
    return world_.heal() && converge();
  }

  // They are held only until all regions have them.
  bool lets_tombstones_go() {
    const MergedTable before = table_;
    const auto missing = [&]() -> std::string {
      static_cast<void>(write_filler(0) && world_.run_for(std::chrono::seconds(2)));
      std::string why = difference();
      return why.empty() && has_tombstones_ ? "some are left" : why;
    };
    if (!world_.await(missing, "tombstones are kept for ever")) return false;
    world_.loop().mark("tombstones removed everywhere");
    return table_ == before || world_.fail("a deleted key has come back");
  }

  Regions world_;
  std::size_t lost_ = 0;
  std::vector<Backup> blank_;  // of that region, from before its topics
  MergedTable table_;
  bool has_tombstones_ = false;
};

}  // namespace

WorldReport run_merge(const WorldOptions& options) { return MergeWorld(options).run(); }

}  // namespace moldau::sim
