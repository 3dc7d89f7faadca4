// EraSite is one cluster of a world whose storage goes back: its machines, and what lies on their
// disks. Called from outside the loops.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/cluster.h"
#include "sim/scenario/broker_process.h"
#include "sim/scenario/era_ledger.h"
#include "sim_bucket/bucket.h"
#include "sim_runtime/backup.h"

namespace moldau::sim {

class EraSite {
 public:
  struct Shape {
    std::string name;
    std::string cluster_id;
    std::size_t nodes = 1;
    Bucket* store = nullptr;  // null: no tier
  };

  // It is down at first.
  EraSite(Simulation& world, Shape shape, base::Rng& rng);

  [[nodiscard]] const Shape& shape() const { return shape_; }
  [[nodiscard]] const std::string& name() const { return shape_.name; }
  [[nodiscard]] const std::vector<Node*>& machines() const { return machines_; }
  [[nodiscard]] BrokerProcess& process(std::size_t node) const { return *processes_.at(node); }
  [[nodiscard]] bool has(const rt::Loop& loop) const;
  [[nodiscard]] client::ClusterOptions client_options() const;

  // Of the nodes that are down.
  void start();
  void crash(CrashKind kind);
  // Why a node has ended, and why not all serve; empty when that is not so.
  [[nodiscard]] std::string failure() const;
  [[nodiscard]] std::string unsettled() const;

  // These three while it runs. Internal topics are left out.
  [[nodiscard]] broker::ImagePtr image() const { return process(0).broker().image(); }
  [[nodiscard]] std::vector<std::string> topics() const;
  [[nodiscard]] std::string setting(std::string_view topic, std::string_view key) const;

  // Of all nodes at one moment.
  struct Disks {
    std::vector<Backup> backups;
    RecordSet deferred;
  };
  [[nodiscard]] Disks back_up() const;
  void restore(const Disks& disks);
  // In segments, or in a journal on their way there.
  [[nodiscard]] RecordSet in_logs() const { return in_files({".log"}) + deferred(); }
  [[nodiscard]] RecordSet in_files(std::initializer_list<std::string_view> suffixes) const;
  [[nodiscard]] RecordSet set_aside() const;

  History history;

 private:
  // A journal's bytes cannot tell these records from those that it has given up.
  [[nodiscard]] RecordSet deferred() const;

  Shape shape_;
  std::vector<Node*> machines_;
  std::vector<std::unique_ptr<BrokerProcess>> processes_;
  RecordSet deferred_;  // while the nodes are down
};

}  // namespace moldau::sim
