// TierWatch sees each change of a world's object store, and looks into all replicas. It finds a
// manifest that names what is absent or leaves a gap, stored batches that no replica committed, and
// local records that went before the store held them. Called from outside the loops, but for what
// the bucket tells it.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/scenario/trial.h"
#include "sim_bucket/bucket.h"
#include "tier/manifest.h"

namespace moldau::sim {

class TierWatch {
 public:
  // Both outlive it.
  TierWatch(Trial& trial, Bucket& bucket);
  TierWatch(const TierWatch&) = delete;
  TierWatch& operator=(const TierWatch&) = delete;
  ~TierWatch();

  // Empty when the store has all that is committed, and each replica has deleted what it may.
  [[nodiscard]] std::string behind() const;
  // An object of this cluster's partitions that no manifest needs; empty when there is none.
  [[nodiscard]] std::string orphan() const;
  // A leader whose manifest is behind, and whose status does not say so; empty when there is none.
  [[nodiscard]] std::string hidden_lag() const;
  // The end of the partition's manifest; -1 without one.
  [[nodiscard]] base::Offset copied(const base::TopicIdPartition& id) const;

 private:
  struct Known {
    tier::Manifest manifest;
    std::set<std::string> needs;  // keys
    bool skips_cut_tail = false;
  };

  // The offsets that failing back has cut off a manifest.
  struct Cut {
    base::Offset from{0};
    base::Offset upto{0};
  };

  void changed(const std::string& key);
  void take_manifest(const std::string& prefix, base::Bytes bytes);
  [[nodiscard]] std::vector<tier::Segment> segments_of(const std::string& prefix, Known& known);
  void check_batches(const std::string& key, const Known& known, const tier::Segment& segment);
  void look();
  [[nodiscard]] bool has_lost_its_topic(const std::string& prefix) const;
  [[nodiscard]] bool is_deleted(const std::string& prefix) const;
  [[nodiscard]] std::string prefix_of(const base::TopicIdPartition& id) const;
  [[nodiscard]] bool is_of_lost_tail(const base::TopicIdPartition& id,
                                     const std::string& key) const;

  Trial* trial_;
  Bucket* bucket_;
  std::map<std::string, Known> manifests_;                    // by prefix
  std::map<std::string, objects::Version> versions_;          // of the objects that never change
  std::set<std::string> checked_;                             // keys of batches
  std::map<std::string, base::TopicIdPartition> partitions_;  // by prefix
  std::map<base::TopicIdPartition, base::Offset> starts_;     // the highest of any replica
  std::map<std::string, Cut> cuts_;                           // by prefix, of spared topics
  std::set<std::string> noted_;                               // ids of deleted topics
  EventQueue::Ticket next_look_;
};

}  // namespace moldau::sim
