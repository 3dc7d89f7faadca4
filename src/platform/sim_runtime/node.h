// Node is one simulated machine with one process: loops, a disk that survives crashes, an address.
// To crash it: crash(), then destroy the objects that ran on it (their frames leave the dead loops
// by themselves), then restart() and build them anew on the new loops. Destroying them first is a
// process that ends in order. Called from outside the loops.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "base/time.h"
#include "rt/disk.h"
#include "rt/loop.h"
#include "sim_runtime/options.h"

namespace moldau::sim {

class FileSystem;
class SimLoop;
class Simulation;

class Node {
 public:
  Node(Simulation& simulation, std::size_t index, NodeOptions options, base::Rng rng);
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;
  ~Node();

  [[nodiscard]] std::size_t index() const { return index_; }
  [[nodiscard]] const std::string& name() const { return options_.name; }
  // The host that others connect to; name() resolves to it.
  [[nodiscard]] const std::string& address() const { return address_; }

  // Loops of the running process.
  [[nodiscard]] rt::Loops loops() const { return views_; }
  [[nodiscard]] rt::Loop& loop(std::size_t index) const;
  // The disk as its first loop sees it.
  [[nodiscard]] rt::Disk& disk() const { return loop(0).disk(); }

  [[nodiscard]] bool alive() const { return alive_; }
  // Returns the kind that was chosen when it was left to the seed.
  CrashKind crash(CrashKind kind);
  void restart();
  // The process stands still for so long, as by SIGSTOP, or in a virtual machine that moves. Its
  // connections stay, and its timers are late.
  void pause(base::Duration duration);
  // Both clocks of the machine leap forward, and timers that are due by then fire. For its process
  // that is a pause of this length, which costs the world no time.
  void skip_time(base::Duration duration);
  // Times that the process was started.
  [[nodiscard]] std::uint64_t incarnation() const { return incarnation_; }

  [[nodiscard]] DiskFaults& disk_faults() { return faults_; }
  [[nodiscard]] DiskOptions& disk_options() { return options_.disk; }
  // Files that the running process has open or locked.
  [[nodiscard]] std::size_t open_files() const {
    return static_cast<std::size_t>(descriptors_.use_count()) - 1;
  }
  // All files below a directory, by their whole paths, in order.
  [[nodiscard]] std::vector<std::string> files(std::string_view directory) const;
  // Spoils a file while the node is down, somewhere. Yields the first byte that is wrong or gone;
  // nothing when there is no such file, or nothing in it.
  std::optional<std::uint64_t> damage(std::string_view path, Damage damage);
  // Takes a directory away with all that is in it, while the node is down: a disk is replaced.
  void wipe(std::string_view directory);
  // The process comes back for more from a connection only after so long, as one that cannot keep
  // up: its senders must wait. Zero ends it.
  void receive_slowly(base::Duration lag) { receive_lag_ = lag; }
  // Moves the wall clock, as an administrator or NTP does.
  void shift_wall_clock(base::Duration by) { wall_error_ += by; }

  // For the simulated runtime.
  [[nodiscard]] Simulation& simulation() const { return *simulation_; }
  [[nodiscard]] FileSystem& file_system() { return *file_system_; }
  [[nodiscard]] base::Duration clock_offset() const { return clock_offset_; }
  [[nodiscard]] base::Timestamp wall_now() const;
  [[nodiscard]] base::Rng& disk_rng() { return disk_rng_; }
  // Chance of faults alone: one that is switched on moves no other draw before it strikes.
  [[nodiscard]] base::Rng& fault_rng() { return fault_rng_; }
  [[nodiscard]] base::Duration receive_lag() const { return receive_lag_; }
  // Each open file of the process keeps one.
  [[nodiscard]] std::shared_ptr<void> descriptor() const { return descriptors_; }
  [[nodiscard]] std::uint16_t next_port();
  // Of the last crash; a machine without power refuses nothing, it is silent.
  [[nodiscard]] bool powered_off() const { return !alive_ && last_crash_ == CrashKind::kPower; }

 private:
  void start();

  Simulation* simulation_;
  std::size_t index_;
  NodeOptions options_;
  std::string address_;
  base::Rng rng_;
  base::Rng disk_rng_;
  base::Rng fault_rng_;
  DiskFaults faults_;
  base::Duration receive_lag_{0};
  std::shared_ptr<void> descriptors_;  // anew for each process
  std::unique_ptr<FileSystem> file_system_;
  base::Duration clock_offset_{0};
  base::Duration wall_error_{0};
  std::uint64_t incarnation_ = 0;
  bool alive_ = false;
  CrashKind last_crash_ = CrashKind::kProcess;
  std::uint16_t port_ = 0;
  std::vector<std::unique_ptr<SimLoop>> loops_;
  std::vector<rt::Loop*> views_;
  // Loops of earlier processes: frames that outlive a crash still point to them.
  std::vector<std::unique_ptr<SimLoop>> dead_loops_;
};

}  // namespace moldau::sim
