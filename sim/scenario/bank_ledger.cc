// The rules of transactions, as their readers can check them.
#include "sim/scenario/bank_ledger.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/number_text.h"

namespace moldau::sim {

std::int64_t BankLedger::begin(std::size_t teller, Amounts amounts, bool moves_offset) {
  transfers_.push_back(
      {.teller = teller, .amounts = std::move(amounts), .moves_offset = moves_offset});
  return static_cast<std::int64_t>(transfers_.size()) - 1;
}

std::string BankLedger::value_of(std::int64_t number, base::PartitionIndex account) const {
  const Transfer& transfer = transfers_.at(static_cast<std::size_t>(number));
  return fmt::format("{} adds {} to account {}", number, transfer.amounts.at(account),
                     account.value());
}

BankLedger::Transfer* BankLedger::find(std::int64_t number) {
  if (number < 0 || std::cmp_greater_equal(number, transfers_.size())) return nullptr;
  return &transfers_[static_cast<std::size_t>(number)];
}

void BankLedger::ask_commit(std::int64_t number) { find(number)->commit_asked = true; }

void BankLedger::acknowledge_commit(std::int64_t number) {
  Transfer& transfer = *find(number);
  transfer.committed = true;
  if (!transfer.moves_offset) return;
  floors_[transfer.teller] = std::max(offset_floor(transfer.teller), number);
}

std::optional<std::int64_t> BankLedger::see(const Posting& posting) {
  const auto problem = [&](std::string_view what) {
    problems_->add(fmt::format("offset {} of account {} has \"{}\": {}", posting.offset.value(),
                               posting.account.value(), posting.value, what));
  };
  const std::int64_t number = base::leading_integer(posting.value).value_or(-1);
  Transfer* transfer = find(number);
  if (transfer == nullptr || !transfer->amounts.contains(posting.account) ||
      posting.value != value_of(number, posting.account)) {
    problem("nobody has written that");
    return std::nullopt;
  }
  if (transfer->commit_asked) {
    acknowledge_commit(number);
  } else {
    problem("an aborted read, since nobody has asked to commit that transfer");
  }
  const base::Offset first = transfer->seen.emplace(posting.account, posting.offset).first->second;
  if (first != posting.offset) problem(fmt::format("offset {} has it too", first.value()));
  return number;
}

std::int64_t BankLedger::offset_floor(std::size_t teller) const {
  const auto found = floors_.find(teller);
  return found == floors_.end() ? -1 : found->second;
}

void BankLedger::see_offset(std::size_t teller, std::int64_t offset, std::int64_t floor) {
  if (offset < floor) {
    problems_->add(fmt::format("the group of teller {} has offset {}, and transfer {} is committed",
                               teller, offset, floor));
  }
  if (offset == -1) return;
  const Transfer* transfer = find(offset);
  if (transfer != nullptr && transfer->teller == teller && transfer->commit_asked) {
    return acknowledge_commit(offset);
  }
  problems_->add(
      fmt::format("the group of teller {} has offset {}: an aborted read, since it has not asked "
                  "to commit that",
                  teller, offset));
}

void BankLedger::audit(const std::vector<Posting>& postings,
                       const std::vector<std::int64_t>& offsets) {
  std::vector<std::size_t> parts(transfers_.size());
  std::int64_t total = 0;
  for (const Posting& posting : postings) {
    const std::optional<std::int64_t> number = see(posting);
    if (!number) continue;
    ++parts[static_cast<std::size_t>(*number)];
    total += find(*number)->amounts.at(posting.account);
  }
  for (std::size_t i = 0; i < offsets.size(); ++i) see_offset(i, offsets[i], offset_floor(i));
  for (std::size_t number = 0; number < transfers_.size(); ++number) {
    const Transfer& transfer = transfers_[number];
    if (parts[number] == 0 && transfer.committed) {
      problems_->add(fmt::format("transfer {} is committed, and no account has it", number));
    } else if (parts[number] > 0 && parts[number] < transfer.amounts.size()) {
      problems_->add(fmt::format("transfer {} is torn: {} of its {} accounts have it", number,
                                 parts[number], transfer.amounts.size()));
    }
  }
  if (total != 0) problems_->add(fmt::format("the accounts add up to {}, not to 0", total));
}

}  // namespace moldau::sim
