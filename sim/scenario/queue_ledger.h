// QueueLedger is the memory of one share group: what its members were given, what they said about
// it, and what was confirmed. It finds a record that two members have locked at once in one leader
// epoch, one that is delivered after a confirmed accept or reject, an aborted one under
// read_committed, and in the end one that is lost, or has a dead letter wrongly or not at all.
// In a group that lets records wait, it finds one that comes out of its key's order, or early, and
// under an order one that any leader hands out while a member still works on it.
// Instants are the world's. Outside the seam.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/share_consumer.h"
#include "sim/scenario/ledger.h"

namespace moldau::sim {

struct JobPlace {
  base::PartitionIndex partition;
  base::Offset offset;
  friend auto operator<=>(const JobPlace&, const JobPlace&) = default;
};

struct QueueRules {
  bool read_committed = false;
  bool dead_letters = false;  // also for rejected records; those at the limit always get one
  int delivery_limit = 2;
  bool ordered = false;
  base::Milliseconds64 backoff{0};  // after each failed delivery, or longer
  std::optional<base::Milliseconds64> delay{};
};

// What a consumer with the group's isolation level reads in the end.
struct JobLog {
  std::map<JobPlace, std::string> values;
  // Offsets from which nothing was deleted or compacted.
  struct Span {
    base::Offset first;
    base::Offset end;
  };
  std::map<base::PartitionIndex, Span> whole;
};

class QueueLedger {
 public:
  // The leader epoch that all brokers had from before a fetch was sent until now. Without one, a
  // deposed leader may have served it, whose locks its successor does not know.
  using SteadyEpoch = std::optional<base::LeaderEpoch>;

  struct Delivery {
    std::string member;
    JobPlace place;
    std::string value;
    int count = 1;
    base::Instant asked;
    base::Instant received;
    base::Duration lock_time{0};
    bool commit_asked = true;  // or it is of no transaction
    std::string key{};
    base::Milliseconds64 age_max{0};  // by its timestamp and the latest clock of any server
  };
  // Of a request in the session that the delivery came in, and that was still open.
  struct Response {
    std::string member;
    JobPlace place;
    base::Instant received;  // names the delivery
    client::Verdict verdict = client::Verdict::kAccept;
    base::Instant sent;
    base::Instant ended;
    bool confirmed = true;
    SteadyEpoch epoch;
  };

  QueueLedger(std::string group, QueueRules rules, Problems& problems)
      : group_(std::move(group)), rules_(rules), problems_(&problems) {}

  void delivered(const Delivery& delivery);
  // The member is through with that delivery, has said nothing of it yet, and has closed no
  // connection since it asked for it.
  void worked(const std::string& member, JobPlace place, base::Instant received,
              base::Instant until);
  // Before it is sent.
  void decided(JobPlace place, client::Verdict verdict);
  void responded(const Response& response);
  // A fetch may have acquired records that nobody saw.
  void fetch_lost(base::Instant at) { lost_fetches_.push_back(at); }
  // The log has lost the records from this offset on. Those that get their offsets are new to the
  // group, whatever it has said of the lost ones.
  void truncated(JobPlace from);
  // Whether a member had a record at this offset that the log has lost since.
  [[nodiscard]] bool is_reused(JobPlace place) const { return lost_.contains(place); }

  // The share state has taken no writes until then, so no fetch that failed before had records. The
  // records that are new since the last judge() were all written during that outage. The next
  // judge() counts their deliveries itself, and does not believe the leader's counts.
  void outage_ended(base::Instant at) { outage_end_ = at; }

  // When the group says that it has finished all of `log`. `letters`: their delivery counts.
  void judge(const JobLog& log, const std::map<JobPlace, int>& letters);

  [[nodiscard]] const QueueRules& rules() const { return rules_; }
  [[nodiscard]] std::uint64_t confirmed() const { return confirmed_; }
  // Deliveries of a key whose last record another member had, who has seen no confirmation yet.
  [[nodiscard]] std::uint64_t hand_overs() const { return hand_overs_; }

 private:
  struct Tenure {
    std::string member;
    int count = 0;
    base::Instant asked;
    base::Instant from;
    base::Instant expires;  // not before
    base::Duration lock_time{0};
    base::Instant until;  // for certain; `from` while nothing says so
    SteadyEpoch epoch;
  };
  struct Job {
    std::string value;
    int count = 0;
    std::vector<Tenure> tenures;
    bool judged = false;
    bool accept_sent = false;
    bool reject_sent = false;
    std::optional<client::Verdict> confirmed;  // an accept or reject
    base::Instant confirmed_at = base::kNever;
    // One that was confirmed within its lock. A later one is confirmed too, and has no effect, when
    // the start offset has passed the record.
    std::optional<client::Verdict> binding;
    // The last release that was confirmed within its lock.
    struct Release {
      int count = 0;
      base::Instant sent;
    };
    std::optional<Release> released;
  };

  void check_waits(const Delivery& delivery, const Job& job);
  // Yields whether the member had the lock until the response.
  bool extend_tenure(Job& job, const Response& response);
  void judge_after_outage(JobPlace place, const Job& job);
  void judge_letter(JobPlace place, int count);
  void complain(JobPlace place, const std::string& text);

  std::string group_;
  QueueRules rules_;
  Problems* problems_;
  std::map<JobPlace, Job> jobs_;
  std::set<JobPlace> lost_;
  // By key: when a member first had each of its records.
  std::map<std::string, std::map<JobPlace, base::Instant>> keys_;
  std::vector<base::Instant> lost_fetches_;  // in order
  std::optional<base::Instant> outage_end_;
  std::uint64_t confirmed_ = 0;
  std::uint64_t hand_overs_ = 0;
};

}  // namespace moldau::sim
