// The states of a replica, each with what only it needs. The epoch, the high watermark and the log
// are common to all and live in Raft. Source: raft/.../{Unattached,Prospective,Candidate,Leader,
// Follower,Resigned}State.java.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "base/time.h"
#include "raft/messages.h"
#include "raft/offset_and_epoch.h"
#include "raft/voter_set.h"

namespace moldau::raft::internal {

// The tally of one election over the voters at its start.
class Votes {
 public:
  enum class Vote : std::uint8_t { kUnknown, kGranted, kRejected };

  explicit Votes(const VoterSet& voters) {
    for (const auto& [id, node] : voters.by_id()) votes_.emplace(id, Vote::kUnknown);
  }
  // Ignores ids that are not voters: the sender may have left the set.
  void record(base::BrokerId id, bool granted, bool restored = false) {
    const auto found = votes_.find(id);
    if (found == votes_.end()) return;
    found->second = granted ? Vote::kGranted : Vote::kRejected;
    if (granted && restored) restored_.insert(id);
  }
  [[nodiscard]] bool unanimous() const { return count(Vote::kGranted) == votes_.size(); }
  [[nodiscard]] bool won_without_restored() const {
    return count(Vote::kGranted) >= majority() + restored_.size();
  }
  [[nodiscard]] bool won() const { return count(Vote::kGranted) >= majority(); }
  [[nodiscard]] bool lost() const {
    return count(Vote::kGranted) + count(Vote::kUnknown) < majority();
  }
  [[nodiscard]] std::vector<base::BrokerId> with(Vote vote) const {
    std::vector<base::BrokerId> ids;
    for (const auto& [id, cast] : votes_) {
      if (cast == vote) ids.push_back(id);
    }
    return ids;
  }

 private:
  [[nodiscard]] std::size_t count(Vote vote) const {
    std::size_t n = 0;
    for (const auto& [id, cast] : votes_) n += cast == vote ? 1U : 0U;
    return n;
  }
  [[nodiscard]] std::size_t majority() const { return votes_.size() / 2 + 1; }

  std::map<base::BrokerId, Vote> votes_;
  std::set<base::BrokerId> restored_;  // of those that have granted
};

struct Unattached {
  std::optional<base::BrokerId> leader;  // known, but not where it is
  std::optional<ReplicaKey> voted;
  base::Instant election_deadline;
};

// Asks for pre-votes (KIP-996): nothing durable changes until a majority would vote for it.
struct Prospective {
  std::optional<base::BrokerId> leader;
  Endpoints leader_endpoints;
  std::optional<ReplicaKey> voted;
  Votes votes;
  base::Instant election_deadline;
  // Its leader is known to be gone. The others are about to learn so too: a rejection is not final.
  bool hurried = false;
  base::Instant quiet_until{};  // it lets a better one go first
  base::Instant began{};
  bool has_searched = false;  // for voters that have moved
};

struct Candidate {
  Votes votes;
  base::Instant election_deadline;
};

struct Follower {
  base::BrokerId leader;
  Endpoints leader_endpoints;
  std::optional<ReplicaKey> voted;
  base::Instant fetch_deadline;
  bool has_fetched = false;  // once since it follows: then it grants no pre-votes

  struct Download {
    SnapshotId id;
    std::uint64_t position = 0;
    bool complete = false;  // waits for SnapshotFetched
  };
  std::optional<Download> download;

  // A refused connection may be a passing error; a resignation holds for the epoch.
  enum class Gone : std::uint8_t { kNo, kNobodyListens, kResigned };
  Gone gone = Gone::kNo;

  bool reached_other_node = false;  // by the last request to the leader that failed
  // The leader's high watermark, from a response that agreed with this replica's log.
  std::optional<base::Offset> leader_committed;
};

// What the leader knows of a replica that fetches.
struct Progress {
  std::optional<base::Offset> end_offset;
  base::Timestamp last_fetch_wall{-1};
  base::Timestamp last_caught_up_wall{-1};
  std::optional<base::Instant> last_fetch;
  base::Offset leader_end_at_last_fetch{-1};
  bool sends_lineage = false;
  bool caught_up = false;  // at its last fetch it had all that there was at the one before
};

struct ParkedFetch {
  RequestId id;
  FetchRequest request;
  base::Instant deadline;
};

struct Leader {
  base::Offset epoch_start;
  std::vector<base::BrokerId> granted_by;
  struct Voter {
    VoterNode node;
    Progress progress;
  };
  std::map<base::BrokerId, Voter> voters;  // ourselves included, without progress
  std::map<ReplicaKey, Progress> observers;
  std::set<base::BrokerId> fetched_since_check;
  base::Instant check_quorum_deadline;
  base::Instant begin_epoch_at;
  std::vector<ParkedFetch> parked;
  // With kraft.version 0: the voters as they describe themselves, for an upgrade.
  std::map<base::BrokerId, VoterNode> announced;
  // A request whose voters are in the log and not committed.
  struct VoterChange {
    RequestId id;
    base::Instant deadline;
  };
  std::optional<VoterChange> voter_change;
};

// Led this epoch and will neither lead nor vote in it again.
struct Resigned {
  std::vector<ReplicaKey> successors;
  std::set<base::BrokerId> untold;
  base::Instant election_deadline;
};

using State = std::variant<Unattached, Prospective, Candidate, Leader, Follower, Resigned>;

}  // namespace moldau::raft::internal
