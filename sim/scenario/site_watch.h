// SiteWatch checks the invariant of one topic whose commits need several racks or regions. Each
// member of the ISR and the ELR has every committed record, and after a commit under the rule they
// together span the required sites. It counts sites by itself, without the product's predicate.
// Made outside the loops.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "metadata/image.h"
#include "sim/scenario/trial.h"

namespace moldau::sim {

// A broker's site is its rack up to the slash, or all of a rack that has none.
[[nodiscard]] std::size_t sites_among(const metadata::Image& image,
                                      std::span<const base::BrokerId> brokers);

class SiteWatch {
 public:
  // `key` names the setting that says how many sites a commit needs.
  SiteWatch(Trial& trial, base::TopicName topic, std::string key);
  SiteWatch(const SiteWatch&) = delete;
  SiteWatch& operator=(const SiteWatch&) = delete;
  ~SiteWatch();

  // Disks are destroyed, so only later commits promise a number of sites.
  void await_new_commits();
  // Whether each partition has committed a record under the present rule.
  [[nodiscard]] bool has_promised() const;

 private:
  struct Minimums {
    std::size_t replicas = 1;
    std::size_t sites = 1;

    friend bool operator==(const Minimums&, const Minimums&) = default;
  };
  // The highest values that any replica of a partition has shown.
  struct Reached {
    base::PartitionEpoch epoch{0};
    base::Offset committed{0};
    base::Offset end{0};
    std::optional<base::Offset> rule_from;  // records from here on were appended under the rule

    [[nodiscard]] bool has_promised() const { return rule_from && committed > *rule_from; }
  };

  [[nodiscard]] Minimums minimums_in(const metadata::Image& image) const;
  void look();
  void follow_metadata();
  void check(const base::TopicIdPartition& id, const ReplicaWatch::Copies& copies);

  Trial* trial_;
  base::TopicName topic_;
  std::string key_;
  std::shared_ptr<const metadata::Image> image_;  // the newest that any server has had
  base::Offset image_offset_{-1};
  Minimums minimums_;
  base::Instant agreed_since_;  // all servers have known `minimums_`
  std::map<base::PartitionIndex, Reached> reached_;
  EventQueue::Ticket next_look_;
};

}  // namespace moldau::sim
