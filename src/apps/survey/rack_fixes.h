// Recommends the operator's next step against a risk of losing a rack or region (see
// metadata/rack_loss.h). It names a command only if the layout that the planner of moves gives for
// it would be judged safer. Pure.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "metadata/rack_loss.h"
#include "survey/check_facts.h"

namespace moldau::survey {

[[nodiscard]] constexpr std::string_view site_word(metadata::SiteKind kind) {
  return kind == metadata::SiteKind::kRack ? "rack" : "region";
}

// One recommendation. Topics with an equal fix share one line of the report.
struct RackFix {
  std::string text;
  // Settings to apply to each of the topics; they are printed after `text`.
  std::string topic_settings = {};

  friend auto operator<=>(const RackFix&, const RackFix&) = default;
};

class RackFixes {
 public:
  using Replicas = std::vector<base::BrokerId>;  // of one partition

  // The arguments must outlive this object.
  RackFixes(metadata::SiteKind kind, const metadata::NodeRacks& racks, const CheckFacts& facts,
            const MinIsrs& min_isrs);

  [[nodiscard]] RackFix for_lost_records(const client::TopicInfo& topic,
                                         const Replicas& replicas) const;
  [[nodiscard]] RackFix for_stopped_writes(const client::TopicInfo& topic,
                                           const Replicas& replicas) const;
  [[nodiscard]] std::string for_voters_in(std::string_view site) const;
  [[nodiscard]] std::string words(const RackFix& fix, std::span<const std::string> topics) const;

 private:
  [[nodiscard]] bool of_regions() const { return kind_ == metadata::SiteKind::kRegion; }
  [[nodiscard]] bool has_own_rule(const MinIsr& settings) const;
  [[nodiscard]] bool has_partition_in_one_site(const client::TopicInfo& topic) const;
  // Returns the risks that remain once the partition has `factor` replicas, and is rebalanced.
  [[nodiscard]] metadata::SiteRisks at_best(const client::TopicInfo& topic,
                                            const Replicas& replicas, std::size_t factor,
                                            const metadata::Minimum& minimum) const;
  [[nodiscard]] std::string more_sites(const MinIsr& settings) const;

  metadata::SiteKind kind_;
  metadata::RackLoss loss_;
  const CheckFacts* facts_;
  const MinIsrs* min_isrs_;
  bool serves_rules_ = false;
  // Whether the controller would accept a minimum of 2 racks (or regions) as the default for all
  // brokers. It would not if a topic that inherits the default has a partition in only one.
  bool rule_fits_all_ = true;
  // A condition that precedes the advice while some replicas are out of sync, since a higher
  // minimum stops writes while replicas are down. Otherwise it is empty.
  std::string precondition_;
};

}  // namespace moldau::survey
