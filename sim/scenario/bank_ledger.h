// BankLedger is the memory of a world in which money moves between accounts. A transfer is one
// transaction: a record in each of a few accounts, whose amounts add up to nothing, and perhaps its
// own number as the offset of its teller's group. The ledger finds what read_committed consumers
// must not see: a transfer that nobody has asked to commit, a part of one, one twice; and one that
// is missing although its commit was acknowledged. Outside the seam: no clock, no chance.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "sim/scenario/ledger.h"

namespace moldau::sim {

// Each account is a partition.
using Amounts = std::map<base::PartitionIndex, std::int64_t>;

// A record that a read_committed consumer was given.
struct Posting {
  base::PartitionIndex account;
  base::Offset offset;
  std::string value;
  base::LeaderEpoch epoch = base::kNoLeaderEpoch;  // of its batch
};

class BankLedger {
 public:
  explicit BankLedger(Problems& problems) : problems_(&problems) {}

  // Yields the number of the transfer; they ascend from 0.
  std::int64_t begin(std::size_t teller, Amounts amounts, bool moves_offset);
  [[nodiscard]] std::string value_of(std::int64_t number, base::PartitionIndex account) const;
  // Before the first EndTxn that commits it is sent.
  void ask_commit(std::int64_t number);
  void acknowledge_commit(std::int64_t number);

  // At any time. Yields the transfer, unless the posting is of none.
  std::optional<std::int64_t> see(const Posting& posting);
  // The offset that the teller's group has at least from now on; -1 for none.
  [[nodiscard]] std::int64_t offset_floor(std::size_t teller) const;
  // `floor`: from before the request that brought the offset.
  void see_offset(std::size_t teller, std::int64_t offset, std::int64_t floor);
  // When no transaction is open: all that the accounts hold, and the offset of each teller.
  void audit(const std::vector<Posting>& postings, const std::vector<std::int64_t>& offsets);

 private:
  struct Transfer {
    std::size_t teller = 0;
    Amounts amounts;
    bool moves_offset = false;
    bool commit_asked = false;
    bool committed = false;  // acknowledged, or seen by somebody
    std::map<base::PartitionIndex, base::Offset> seen;
  };

  [[nodiscard]] Transfer* find(std::int64_t number);

  Problems* problems_;
  std::vector<Transfer> transfers_;
  std::map<std::size_t, std::int64_t> floors_;
};

}  // namespace moldau::sim
