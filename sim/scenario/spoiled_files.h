// SpoiledFiles spoils files of a node that is down, one at a time, and judges what the node says of
// it. Records may be lost where a batch was hit, or where it was in the spoiled journal alone, and
// what is left of them is kept in a file with the name that the node said. A start may be refused
// for few files; it names the file and what to do, and leaves the disk as it was. Outside the seam.
// Called from outside the loops but for judge().
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/rng.h"
#include "sim/scenario/ledger.h"
#include "sim_runtime/node.h"

namespace moldau::sim {

// What a node's log says when it has taken damage out of a segment.
struct LostRecords {
  std::string file;
  base::TopicPartition partition;
  base::Offset from{0};
  base::Offset upto{0};  // exclusive
  std::string kept;      // the file with the damaged bytes; empty when nothing is left of them
};
[[nodiscard]] std::optional<LostRecords> lost_records_in(std::string_view log_line);

class SpoiledFiles {
 public:
  SpoiledFiles(Node& server, Problems& problems) : server_(&server), problems_(&problems) {}

  void spoil_one(base::Rng& rng);
  // What was spoiled last, for marks.
  [[nodiscard]] std::string_view kind() const;
  // Holds a start that was refused against the rules, and puts the file back as it was, as an
  // operator does who has a copy. The node is up and nobody runs on it.
  void mend_after(const std::string& refusal);
  void judge(const LostRecords& lost);
  // Whether all is there that the node said it keeps.
  void check_kept();

 private:
  struct Offsets {
    base::Offset from{0};
    base::Offset upto{0};  // exclusive
  };
  [[nodiscard]] std::string choose(base::Rng& rng) const;
  [[nodiscard]] base::SharedBytes content(const std::string& path) const;
  void note_batches_hit(const base::SharedBytes& before, std::uint64_t position, Damage how);
  void note_batches_in_journal();
  // A checksum of each file that a start may not touch before it serves.
  [[nodiscard]] std::map<std::string, std::uint32_t> all_files() const;

  Node* server_;
  Problems* problems_;
  std::string path_;                            // what was spoiled last,
  base::SharedBytes before_;                    // what it held,
  std::map<std::string, std::uint32_t> found_;  // and what the next start finds
  std::map<std::string, std::vector<Offsets>>
      hit_;  // of each segment file, or of a log's directory
  std::vector<std::string> kept_;
};

}  // namespace moldau::sim
