// What tellers and auditors do.
#include "sim/scenario/bank.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include <fmt/core.h>

#include "client/admin.h"
#include "rt/sleep.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/topic_outcome.h"
#include "sim_runtime/run_task.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kTellers = 3;
constexpr base::Milliseconds32 kTransferTimeout{1'500};
constexpr std::uint64_t kCommitsOfProgress = 3;
constexpr base::Duration kTellerPauseMax = 150ms;
constexpr base::Duration kBankRetryPause = 50ms;
// After the last fault: a timeout, an election and markers take far less.
constexpr base::Duration kTransactionsEndWithin = 60s;

bool in_hundred(base::Rng& rng, std::uint64_t times) { return rng.chance(times, 100); }

Amounts draw_amounts(base::Rng& rng) {
  Amounts amounts;
  const std::size_t accounts = 2 + rng.below(2);
  std::int64_t total = 0;
  while (amounts.size() < accounts) {
    const base::PartitionIndex account(static_cast<std::int32_t>(rng.below(kAccounts)));
    if (amounts.contains(account)) continue;
    const bool last = amounts.size() + 1 == accounts;
    amounts[account] = last ? -total : 1 + static_cast<std::int64_t>(rng.below(1'000));
    total += amounts[account];
  }
  return amounts;
}

// Applications abort or start anew after these; most end after any other.
bool is_survivable(wire::ErrorCode error, const BankRequest& request) {
  using enum wire::ErrorCode;
  const bool writes =
      request.kind == BankRequest::Kind::kPost || request.kind == BankRequest::Kind::kOffset;
  return error == kNone || error == kProducerFenced || error == kInvalidProducerEpoch ||
         error == kTransactionAbortable || (error == kInvalidTxnState && writes);
}

BankRequest request_of(BankRequest self, BankRequest::Kind kind) {
  self.kind = kind;
  return self;
}

}  // namespace

Bank::Bank(const Servers& servers, BankHabits habits, base::Rng rng, Problems& problems)
    : servers_(&servers),
      node_(&servers.world().add_node({.name = "bank", .loops = 1})),
      habits_(habits),
      rng_(rng),
      problems_(&problems),
      ledger_(problems),
      detour_(std::make_unique<BankLine>(loop(), servers.world(), "detour")),
      scope_(std::make_unique<rt::Scope>(loop())) {
  for (std::size_t i = 0; i < kTellers; ++i) {
    const std::string name = "teller" + std::to_string(i);
    // One of each version, and a third of either.
    const auto version = static_cast<std::int16_t>(1 + (i < 2 ? i : rng_.below(2)));
    tellers_.push_back({.self = {.teller = name, .version = version, .timeout = kTransferTimeout},
                        .rng = rng_.fork(),
                        .line = std::make_unique<BankLine>(loop(), servers.world(), name)});
  }
}

// Nothing runs on the machine any more: frames first, then what they use.
Bank::~Bank() {
  node_->crash(CrashKind::kProcess);
  scope_.reset();
}

void Bank::open() {
  run_task(servers_->world(), loop(), create_accounts(), kPatience);
  for (std::size_t i = 0; i < kTellers; ++i) scope_->spawn(work(i));
  running_ = kTellers;
  if (habits_.unclean) return;
  scope_->spawn(watch_accounts(rng_.fork()));
  scope_->spawn(watch_offsets(rng_.fork()));
  running_ += 2;
}

void Bank::expect_progress() {
  for (Teller& teller : tellers_) teller.commits_expected = teller.commits + kCommitsOfProgress;
}

bool Bank::progressed() const {
  return std::ranges::all_of(tellers_, [](const Teller& teller) {
    return teller.retired || teller.commits >= teller.commits_expected;
  });
}

void Bank::verify() { run_task(servers_->world(), loop(), audit(), kPatience); }

rt::Task<> Bank::create_accounts() {
  client::Admin admin(detour_->cluster());
  auto configs = habits_.topic_configs;
  configs.emplace_back("internal.segment.bytes", one_of<const char*>(rng_, {"1500", "30000"}));
  const auto outcomes =
      co_await admin.create_topics({{.name = base::TopicName(std::string(kAccountsTopic)),
                                     .partitions = kAccounts,
                                     .configs = configs}});
  if (!outcomes || !is_created(outcomes->front())) problems_->add("the accounts cannot be created");
}

// --- Tellers ------------------------------------------------------------------------------------

rt::Task<> Bank::work(std::size_t index) {
  Teller& teller = tellers_[index];
  while (!closing_ && !teller.retired) {
    if (teller.needs_epoch) {
      co_await initialize(&teller);
    } else {
      co_await transfer(index);
      if (teller.rng.chance(1, 2))
        co_await rt::sleep_for(loop(), up_to(teller.rng, kTellerPauseMax));
    }
  }
  --running_;
}

rt::Task<> Bank::initialize(Teller* teller) {
  const BankResponse response = co_await insist(teller, request_of(teller->self, Kind::kInit));
  teller->needs_epoch = response.error != wire::ErrorCode::kNone;
  // One that is fenced starts as a new process does.
  teller->self.producer = teller->needs_epoch ? txn::Producer() : response.producer;
  teller->sequences.clear();
}

rt::Task<> Bank::transfer(std::size_t index) {
  Teller& teller = tellers_[index];
  base::Rng& rng = teller.rng;
  const Amounts amounts = draw_amounts(rng);
  const bool moves_offset = !habits_.unclean && rng.chance(1, 2);
  const std::int64_t number = ledger_.begin(index, amounts, moves_offset);
  bool whole = co_await post_amounts(&teller, number, amounts);
  if (whole && moves_offset && teller.self.version == 1) {
    const BankResponse added = co_await insist(&teller, request_of(teller.self, Kind::kAddOffsets));
    whole = added.error == wire::ErrorCode::kNone;
  }
  if (whole && moves_offset) {
    BankRequest offset = request_of(teller.self, Kind::kOffset);
    offset.offset = base::Offset(number);
    const BankResponse stored = co_await insist(&teller, std::move(offset));
    whole = stored.error == wire::ErrorCode::kNone;
  }
  // What is left open at the end only its timeout aborts.
  if (in_hundred(rng, closing_ ? 50 : habits_.deaths)) {
    teller.needs_epoch = true;
    teller.self.producer = {};
    co_return;
  }
  if (!whole || in_hundred(rng, habits_.aborts)) {
    co_await end(&teller, Kind::kAbort);
    co_return;
  }
  const bool stalls = in_hundred(rng, habits_.stalls);
  if (stalls) co_await rt::sleep_for(loop(), kTransferTimeout + up_to(rng, 400ms));
  ledger_.ask_commit(number);
  if (co_await end(&teller, Kind::kCommit)) {
    ledger_.acknowledge_commit(number);
    ++teller.commits;
  } else if (stalls) {
    loop().mark("commit after the timeout refused");
  }
}

// False when the transfer has to be aborted.
rt::Task<bool> Bank::post_amounts(Teller* teller, std::int64_t number, Amounts amounts) {
  base::Rng& rng = teller->rng;
  const bool last_is_late = in_hundred(rng, habits_.late_posts);
  for (const auto& [account, amount] : amounts) {
    BankRequest request = request_of(teller->self, Kind::kAddAccount);
    request.account = account;
    if (request.version == 1) {
      const BankResponse added = co_await insist(teller, request);
      if (added.error != wire::ErrorCode::kNone) co_return false;
    }
    request.kind = Kind::kPost;
    request.sequence = base::Sequence(teller->sequences[account]++);
    request.codec = static_cast<record::Codec>(rng.below(record::kCodecMax + 1));
    request.value = ledger_.value_of(number, account);
    if (last_is_late && account == amounts.rbegin()->first) {
      send_late(*teller, std::move(request));
      co_return false;
    }
    const BankResponse posted = co_await insist(teller, std::move(request));
    if (posted.error != wire::ErrorCode::kNone) co_return false;
    if (rng.chance(1, 3)) co_await rt::sleep_for(loop(), up_to(rng, kTellerPauseMax));
  }
  co_return true;
}

rt::Task<bool> Bank::end(Teller* teller, Kind kind) {
  const BankResponse response = co_await insist(teller, request_of(teller->self, kind));
  if (response.error != wire::ErrorCode::kNone) {
    teller->needs_epoch = true;
    co_return false;
  }
  if (teller->self.version > 1) {
    teller->self.producer = response.producer;
    teller->sequences.clear();
    teller->needs_epoch = false;
  }
  co_return true;
}

// In version 1 only a new epoch keeps a request that is still on its way out of the next
// transaction, so a teller takes one whenever there may be such a request.
rt::Task<BankResponse> Bank::insist(Teller* teller, BankRequest request) {
  BankResponse response = co_await teller->line->send(request);
  while (wire::is_retriable(response.error)) {
    if (response.error == wire::ErrorCode::kNetworkException) teller->needs_epoch = true;
    co_await rt::sleep_for(loop(), up_to(teller->rng, 2 * kBankRetryPause));
    response = co_await teller->line->send(request);
  }
  if (response.error != wire::ErrorCode::kNone) teller->needs_epoch = true;
  if (!is_survivable(response.error, request) && !habits_.unclean) {
    constexpr std::array kNames = {"InitProducerId",  "AddPartitionsToTxn", "Produce",
                                   "AddOffsetsToTxn", "TxnOffsetCommit",    "a commit",
                                   "an abort"};
    problems_->add(fmt::format("{} of {} in version {} at epoch {} gets an error that ends it: {}",
                               kNames.at(static_cast<std::size_t>(request.kind)), request.teller,
                               request.version, request.producer.epoch.value(),
                               wire::to_string(response.error)));
  }
  if (request.kind != Kind::kInit && in_hundred(teller->rng, habits_.echoes)) {
    send_late(*teller, std::move(request));
  }
  co_return response;
}

void Bank::send_late(Teller& teller, BankRequest request) {
  teller.needs_epoch = true;
  const auto longest = one_of<base::Duration>(teller.rng, {10ms, 100ms, 300ms, 3s});
  ++running_;
  scope_->spawn(deliver(std::move(request), up_to(teller.rng, longest)));
}

rt::Task<> Bank::deliver(BankRequest request, base::Duration delay) {
  co_await rt::sleep_for(loop(), delay);
  const Kind kind = request.kind;
  const wire::ErrorCode error = (co_await detour_->send(std::move(request))).error;
  if (error != wire::ErrorCode::kNone && !wire::is_retriable(error)) {
    if (kind == Kind::kPost) loop().mark("late Produce refused");
    if (kind == Kind::kCommit || kind == Kind::kAbort) loop().mark("late EndTxn refused");
  }
  --running_;
}

// --- Auditors -----------------------------------------------------------------------------------

rt::Task<> Bank::watch_accounts(base::Rng rng) {
  BankLine line(loop(), servers_->world(), "auditor");
  std::array<base::Offset, kAccounts> positions{};
  positions.fill(base::Offset(0));
  while (!closing_) {
    const std::size_t index = rng.below(kAccounts);
    // A fetch that begins in the middle of a transaction has to be told of its abort too.
    if (rng.chance(1, 10)) {
      const auto reached = static_cast<std::uint64_t>(positions[index].value());
      positions[index] = base::Offset(static_cast<std::int64_t>(rng.below(reached + 1)));
    }
    const auto statement =
        co_await line.fetch(base::PartitionIndex(static_cast<std::int32_t>(index)),
                            positions[index], one_of(rng, {1, 500, 100'000}));
    if (statement) {
      for (const Posting& posting : statement->postings) ledger_.see(posting);
      positions[index] = statement->next;
    } else if (!wire::is_retriable(statement.error())) {
      problems_->add("an account cannot be read: " + wire::to_string(statement.error()));
    }
    co_await rt::sleep_for(loop(), up_to(rng, kTellerPauseMax));
  }
  co_await line.close();
  --running_;
}

rt::Task<> Bank::watch_offsets(base::Rng rng) {
  BankLine line(loop(), servers_->world(), "auditor of offsets");
  while (!closing_) {
    const std::size_t index = rng.below(kTellers);
    const std::int64_t floor = ledger_.offset_floor(index);
    co_await servers_->await_metadata(&loop());
    const auto offset = co_await line.offset_of(tellers_[index].self.teller);
    if (offset) ledger_.see_offset(index, *offset, floor);
    if (offset == std::unexpected(wire::ErrorCode::kUnstableOffsetCommit))
      loop().mark("offset not stable");
    co_await rt::sleep_for(loop(), up_to(rng, 2 * kTellerPauseMax));
  }
  co_await line.close();
  --running_;
}

// False when a transaction stays open on it.
rt::Task<bool> Bank::read_account(BankLine* line, base::PartitionIndex account,
                                  std::vector<Posting>* postings) {
  const base::Instant began = loop().now();
  Statement last{.next = base::Offset(0)};
  while (loop().now() - began < kTransactionsEndWithin) {
    auto statement = co_await line->fetch(account, last.next, 3'000);
    const bool advances = statement && statement->next > last.next;
    if (statement) {
      last = std::move(*statement);
      postings->insert(postings->end(), last.postings.begin(), last.postings.end());
      if (last.next == last.high_watermark) co_return true;
    }
    if (advances) continue;
    co_await rt::sleep_for(loop(), 4 * kBankRetryPause);
    if (habits_.unclean && loop().now() - began > 3 * kTransferTimeout) {
      const auto aborted = co_await line->abort_open(account);
      if (aborted.value_or(0) > 0) loop().mark("hanging transaction aborted");
    }
  }
  problems_->add(fmt::format("the last stable offset of account {} stays at {}, below its end {}",
                             account.value(), last.last_stable.value(),
                             last.high_watermark.value()));
  co_return false;
}

rt::Task<> Bank::audit() {
  BankLine line(loop(), servers_->world(), "last auditor");
  co_await servers_->await_metadata(&loop());
  std::vector<Posting> postings;
  bool ended = true;
  for (std::int32_t i = 0; i < kAccounts && ended; ++i) {
    ended = co_await read_account(&line, base::PartitionIndex(i), &postings);
  }
  std::vector<std::int64_t> offsets;
  const base::Instant give_up = loop().now() + kTransactionsEndWithin;
  while (ended && !habits_.unclean && offsets.size() < kTellers) {
    const std::string& group = tellers_[offsets.size()].self.teller;
    const auto offset = co_await line.offset_of(group);
    if (offset) {
      offsets.push_back(*offset);
    } else if (loop().now() < give_up) {
      co_await rt::sleep_for(loop(), 4 * kBankRetryPause);
    } else {
      problems_->add("the offset of " + group +
                     " stays unknown: " + wire::to_string(offset.error()));
      ended = false;
    }
  }
  if (ended && !habits_.unclean) ledger_.audit(postings, offsets);
  co_await line.close();
}

}  // namespace moldau::sim
