#include "sim/scenario/failover_ledger.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

namespace moldau::sim {
namespace {

std::multiset<std::string> values_among(const PartitionRecords& partitions) {
  std::multiset<std::string> values;
  for (const auto& [id, records] : partitions) {
    for (const Posting& one : records) values.insert(one.value);
  }
  return values;
}

// Each function is a rule. It yields the first breach, or an empty text.
struct FailoverRules {
  [[nodiscard]] std::string torn() const {
    for (const auto& [name, one] : ledger->transactions) {
      const auto visible = std::ranges::count_if(
          one.values, [this](const std::string& value) { return there.contains(value); });
      if (visible == 0) continue;
      if (!one.may_commit) return name + " is visible, and its producer knows it as aborted";
      if (visible < std::ssize(one.values)) return "only a part of " + name + " is visible";
    }
    return {};
  }

  [[nodiscard]] std::string once() const {
    for (const std::string& value : there) {
      if (value.starts_with(kJobOutputPrefix)) {
        if (there.contains(value.substr(kJobOutputPrefix.size()))) continue;
        return "the output " + value + " has no input";
      }
      const std::size_t outputs = there.count(std::string(kJobOutputPrefix) + value);
      if (outputs != there.count(value)) return fmt::format("{} has {} outputs", value, outputs);
    }
    return {};
  }

  [[nodiscard]] std::string unsaid() const {
    for (const auto& [id, records] : ledger->seen_at_mirror) {
      const std::string breach = first_absent(records, regions->writer.at(id));
      if (!breach.empty()) return "the mirror has served " + breach + " of " + id.to_string();
    }
    return {};
  }

  [[nodiscard]] std::string cut_age() const {
    for (const auto& [value, when] : ledger->acknowledged) {
      if (when >= handover->loses_from || there.contains(value)) continue;
      return fmt::format("{} is lost, and {} ms too old for that", value,
                         (handover->loses_from - when) / std::chrono::milliseconds(1));
    }
    return {};
  }

  [[nodiscard]] std::string epochs() const {
    for (const auto& [id, start] : regions->term_starts) {
      std::set<base::LeaderEpoch> earlier;
      std::set<base::LeaderEpoch> present;
      for (const PartitionRecords* region : {&regions->writer, &regions->mirror}) {
        if (!region->contains(id)) continue;
        const bool recopied = regions->mirror_is_recopied && region == &regions->mirror;
        for (const Posting& one : region->at(id)) {
          if (recopied && one.offset < start) continue;
          (one.offset < start ? earlier : present).insert(one.epoch);
        }
      }
      if (earlier.empty() || present.empty() || *earlier.rbegin() < *present.begin()) continue;
      return fmt::format("{} has epoch {} in the term from offset {}, and {} before it",
                         id.to_string(), present.begin()->value(), start.value(),
                         earlier.rbegin()->value());
    }
    return {};
  }

  [[nodiscard]] std::string position() const {
    if (!ledger->resets.empty()) return ledger->resets.front();
    for (const auto& [id, offset] : ledger->went_back) {
      const base::Offset start = regions->term_starts.at(id);
      // Markers may lie between the two. A record there would be missed.
      if (offset >= start) continue;
      return fmt::format("a consumer of {} went back to {}, and the term starts at {}",
                         id.to_string(), offset.value(), start.value());
    }
    for (const auto& [id, records] : ledger->consumed) {
      const std::string breach = first_absent(regions->writer.at(id), records);
      if (!breach.empty()) return "a consumer misses " + breach + " of " + id.to_string();
    }
    for (const std::string& value : there) {
      if (!ledger->consumed_by_ours.contains(value)) return "our own consumer misses " + value;
    }
    return {};
  }

  [[nodiscard]] std::string acknowledged() const {
    for (const auto& [value, when] : ledger->acknowledged) {
      if (there.count(value) > 1) return value + " is stored more than once";
      if (there.contains(value)) continue;
      if (when > handover->loses_until) return value + " is not at the new writer";
      if (!handover->source_is_gone && !regions->set_aside.contains(value)) {
        return value + " is neither in its topic nor in a side topic";
      }
    }
    for (const auto& [id, names] : ledger->producers) {
      if (id == base::kNoProducerId || names.size() < 2) continue;
      return fmt::format("{} and {} share producer id {}", *names.begin(), *names.rbegin(),
                         id.value());
    }
    return {};
  }

  [[nodiscard]] std::string no_fatal() const {
    const bool is_switchover = handover->loses_until == base::Instant();
    return is_switchover && !ledger->fatal_errors.empty() ? ledger->fatal_errors.front() : "";
  }

  static std::string first_absent(const std::vector<Posting>& wanted,
                                  const std::vector<Posting>& among) {
    for (const Posting& one : wanted) {
      const auto found = std::ranges::lower_bound(among, one.offset, {}, &Posting::offset);
      if (found != among.end() && found->offset == one.offset && found->value == one.value)
        continue;
      return fmt::format("'{}' at offset {}", one.value, one.offset.value());
    }
    return {};
  }

  const FailoverLedger* ledger;
  const RegionsAtRest* regions;
  const Handover* handover;
  std::multiset<std::string> there;  // at the writer
};

}  // namespace

std::vector<std::string> FailoverLedger::audit(const RegionsAtRest& regions,
                                               const Handover& handover) const {
  const FailoverRules rules{this, &regions, &handover, values_among(regions.writer)};
  std::vector<std::string> problems;
  const auto judge = [&](const std::string& rule, const std::string& breach) {
    if (!breach.empty()) problems.push_back(rule + ": " + breach);
  };
  judge("torn", rules.torn());
  judge("once", rules.once());
  judge("unsaid", rules.unsaid());
  judge("cut age", rules.cut_age());
  judge("epochs", rules.epochs());
  judge("position", rules.position());
  judge("acknowledged", rules.acknowledged());
  judge("no fatal", rules.no_fatal());
  return problems;
}

void FailoverLedger::close_round(const RegionsAtRest& regions) {
  const std::multiset<std::string> there = values_among(regions.writer);
  std::erase_if(acknowledged, [&](const auto& one) { return !there.contains(one.first); });
  seen_at_mirror.clear();
  went_back.clear();
  fatal_errors.clear();
}

}  // namespace moldau::sim
