// Bank is the clients' side of a world with transactions. Tellers of both protocol versions and all
// codecs move money between accounts, commit or abort, stand still, die in the middle, and have
// requests that arrive late or twice. Auditors read the accounts and the tellers' offsets all
// along, and tell the BankLedger. All run on one machine, which never crashes. All public functions
// are called from outside the loops.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "rt/scope.h"
#include "sim/scenario/bank_ledger.h"
#include "sim/scenario/bank_line.h"
#include "sim/scenario/servers.h"

namespace moldau::sim {

inline constexpr std::int32_t kAccounts = 4;

// In how many transfers of a hundred a teller does so.
struct BankHabits {
  std::uint64_t aborts = 20;
  std::uint64_t late_posts = 5;  // a Produce is held up, and the teller aborts without it
  std::uint64_t echoes = 10;     // of each request: a copy of it arrives later
  std::uint64_t stalls = 2;      // it commits when the transaction may have timed out
  std::uint64_t deaths = 2;      // it starts anew, with its transaction left open
  // Logs lose committed records, so nothing is promised but that transactions go on and end.
  bool unclean = false;
  std::vector<std::pair<std::string, std::string>> topic_configs{};  // of the accounts
};

class Bank {
 public:
  Bank(const Servers& servers, BankHabits habits, base::Rng rng, Problems& problems);
  Bank(const Bank&) = delete;
  Bank& operator=(const Bank&) = delete;
  ~Bank();

  // Makes the accounts; then the tellers begin.
  void open();
  // The first teller never comes back after its present transfer.
  void retire_teller() { tellers_.front().retired = true; }
  // Until each teller has committed a few more transfers, progressed() is false.
  void expect_progress();
  [[nodiscard]] bool progressed() const;
  void wind_down() { closing_ = true; }
  [[nodiscard]] bool finished() const { return running_ == 0; }
  // Every transaction comes to an end, and then the books are right.
  void verify();

 private:
  struct Teller {
    BankRequest self;  // what its requests have in common
    base::Rng rng;
    std::unique_ptr<BankLine> line;
    std::map<base::PartitionIndex, std::int32_t> sequences;
    bool needs_epoch = true;
    bool retired = false;
    std::uint64_t commits = 0;
    std::uint64_t commits_expected = 0;
  };
  using Kind = BankRequest::Kind;

  rt::Task<> create_accounts();
  rt::Task<> work(std::size_t index);
  rt::Task<> initialize(Teller* teller);
  rt::Task<> transfer(std::size_t index);
  rt::Task<bool> post_amounts(Teller* teller, std::int64_t number, Amounts amounts);
  rt::Task<bool> end(Teller* teller, Kind kind);
  // Repeats the request for as long as its error may pass.
  rt::Task<BankResponse> insist(Teller* teller, BankRequest request);
  void send_late(Teller& teller, BankRequest request);
  rt::Task<> deliver(BankRequest request, base::Duration delay);

  rt::Task<> watch_accounts(base::Rng rng);
  rt::Task<> watch_offsets(base::Rng rng);
  rt::Task<> audit();
  rt::Task<bool> read_account(BankLine* line, base::PartitionIndex account,
                              std::vector<Posting>* postings);
  [[nodiscard]] rt::Loop& loop() const { return node_->loop(0); }

  const Servers* servers_;
  Node* node_;
  BankHabits habits_;
  base::Rng rng_;
  Problems* problems_;
  BankLedger ledger_;
  std::vector<Teller> tellers_;
  std::unique_ptr<BankLine> detour_;  // of the requests that arrive late
  std::unique_ptr<rt::Scope> scope_;
  std::size_t running_ = 0;
  bool closing_ = false;
};

}  // namespace moldau::sim
