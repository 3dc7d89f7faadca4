#include "rt/credential.h"

#include <algorithm>
#include <map>
#include <vector>

#include "rt/scope.h"
#include "rt/sleep.h"

namespace moldau::rt {
namespace {

// Readers and waiters may be on different loops, which share no signal.
constexpr base::Duration kReadPoll = std::chrono::milliseconds(10);
constexpr base::Duration kKeeperTick = std::chrono::seconds(1);
constexpr base::Duration kIdleKeeperTick = std::chrono::seconds(10);
constexpr base::Duration kUrgentPauseMax = std::chrono::seconds(1);
constexpr base::Duration kEndWarningPause = std::chrono::hours(24);

bool is_valid(const Lease<void>& lease, const Loop& loop) {
  return lease.value != nullptr &&
         (lease.ends == base::kNoTimestamp || loop.wall_now() < lease.ends);
}

std::vector<std::shared_ptr<CredentialCell>> cells_of(Loops loops) {
  std::vector<std::shared_ptr<CredentialCell>> cells;
  for (Loop* loop : loops) {
    const auto list = loop->credentials().load();
    if (list == nullptr) continue;
    for (const auto& weak : *list) {
      if (auto cell = weak.lock()) cells.push_back(std::move(cell));
    }
  }
  return cells;
}

struct ToldOfCredential {
  std::string failure;
  bool ended = false;
  base::Instant warned = base::kNever;
};

ToldOfCredential tell_news(Loop& loop, const CredentialReport& of, ToldOfCredential told) {
  if (std::exchange(told.failure, of.failure) != of.failure) {
    if (of.failure.empty()) {
      LOG_INFO(loop.log(), "login", "{holder} has renewed its {kind}", of.holder, of.kind);
    } else if (of.kind == kCertificatesKind) {
      LOG_ERROR(loop.log(), "network", "{holder} keeps its old certificates: {error}", of.holder,
                of.failure);
    } else {
      LOG_WARN(loop.log(), "login", "{holder} cannot renew its {kind}: {error}", of.holder, of.kind,
               of.failure);
    }
  }
  const base::Timestamp now = loop.wall_now();
  const bool ended = of.has_ended(now);
  if (!ended && !of.ends_soon(now)) {
    told.warned = base::kNever;
  } else if (told.warned == base::kNever || told.ended != ended ||
             loop.now() - told.warned >= kEndWarningPause) {
    told = {.failure = of.failure, .ended = ended, .warned = loop.now()};
    LOG_WARN(loop.log(), "login", "{holder}: {end}; renew its {kind}", of.holder,
             of.end_clause(now), of.kind);
  }
  return told;
}

}  // namespace

CredentialCell::CredentialCell(CredentialTerms terms, Source source, Lease<void> first)
    : terms_(std::move(terms)),
      source_(std::move(source)),
      state_(std::make_shared<const State>(State{.lease = std::move(first)})) {}

void CredentialCell::enrol(Loop& loop) {
  if (enrolled_.exchange(true)) return;
  // Only a loop's own thread replaces its list.
  ASSERT(loop.is_current());
  CredentialList list;
  if (const auto before = loop.credentials().load()) list = *before;
  std::erase_if(list, [](const auto& weak) { return weak.expired(); });
  list.push_back(weak_from_this());
  loop.credentials().store(std::make_shared<const CredentialList>(std::move(list)));
}

void CredentialCell::put(Loop& loop, Leased<void> read) {
  enrol(loop);
  ASSERT(read ? read->value != nullptr : !read.error().empty());
  State state = *state_.load();
  const bool has_valid = is_valid(state.lease, loop);
  // A source of several parts judges them itself: a withdrawn authority or key must not stay.
  if (read && has_valid && !is_valid(*read, loop) && read->ending.empty()) {
    read = std::unexpected("the new one has expired");
  }
  state.read_at = loop.now();
  if (read) {
    const std::optional<base::Duration> fresh_for = read->fresh_for;
    due_at_ = fresh_for ? state.read_at + *fresh_for : base::kNever;
    state = {.lease = std::move(*read), .read_at = state.read_at};
  } else {
    const base::Duration most = has_valid ? terms_.pause_max : kUrgentPauseMax;
    state.pause = std::max(terms_.pause_min, std::min(2 * state.pause, most));
    state.failure = std::move(read.error());
    due_at_ = state.read_at + state.pause;
  }
  state_.store(std::make_shared<const State>(std::move(state)));
}

Task<bool> CredentialCell::read(Loop* loop, StopToken token) {
  if (reading_.exchange(true)) co_return false;
  ++reads_begun_;
  Leased<void> leased = co_await source_->read(loop, token);
  if (leased || !token.stop_requested()) {
    put(*loop, std::move(leased));
  } else if (is_valid(state_.load()->lease, *loop)) {
    // The caller has given up on a source that hangs. The next one is to get the valid value.
    due_at_ = loop->now() + terms_.pause_max;
  }
  ++reads_ended_;
  reading_ = false;
  co_return true;
}

Task<std::expected<CredentialCell::Value, std::string>> CredentialCell::get(
    Loop* loop, StopToken token, base::Instant deadline) {
  enrol(*loop);
  const auto before = state_.load();
  const bool is_due = loop->now() >= due_at();
  if (source_ != nullptr && is_valid(before->lease, *loop)) {
    if (is_due && !kept_) co_await read(loop, token);
  } else if (source_ != nullptr && (is_due || before->failure.empty())) {
    while (state_.load() == before && loop->now() < deadline) {
      if (co_await read(loop, token)) break;
      if (!co_await sleep_for(*loop, kReadPoll, token)) break;
    }
  }
  const auto state = state_.load();
  if (state->lease.value == nullptr) {
    co_return std::unexpected(state->failure.empty() ? "the source of the " + terms_.kind +
                                                           " has not responded in time"
                                                     : state->failure);
  }
  // If the source has nothing newer, the peer judges: this clock may be the wrong one.
  if (is_valid(state->lease, *loop) || state->failure.empty()) co_return state->lease.value;
  co_return std::unexpected(report().end_clause(loop->wall_now()) +
                            ", and its renewal fails: " + state->failure);
}

Task<> CredentialCell::refresh(Loop* loop, StopToken token) {
  while (source_ != nullptr && loop->now() >= refresh_at_.load()) {
    if (co_await read(loop, token)) {
      refresh_at_ = loop->now() + kRefreshPauseMin;
      co_return;
    }
    if (!co_await sleep_for(*loop, kReadPoll, token)) co_return;
  }
}

void CredentialCell::doubt() {
  const auto state = state_.load();
  if (state->failure.empty()) due_at_ = std::min(due_at(), state->read_at + terms_.pause_min);
}

void CredentialCell::discard(std::string why) {
  const base::Instant read_at = state_.load()->read_at;
  state_.store(std::make_shared<const State>(
      State{.lease = {}, .failure = std::move(why), .read_at = read_at}));
  due_at_ = read_at + terms_.pause_min;
}

CredentialReport CredentialCell::report() const {
  const auto state = state_.load();
  return {.holder = terms_.holder,
          .kind = terms_.kind,
          .ends = state->lease.ends,
          .ending = state->lease.ending,
          .failure = state->failure,
          .renews_itself = source_ != nullptr && terms_.kind != kCertificatesKind};
}

Task<> CredentialCell::keep(Loop* loop, std::weak_ptr<CredentialCell> weak, StopToken token) {
  for (base::Instant next = loop->now(); co_await sleep_until(*loop, next, token);) {
    const auto cell = weak.lock();
    if (cell == nullptr) co_return;
    if (loop->now() >= cell->due_at()) co_await cell->read(loop, token);
    // Another loop may move the instant meanwhile.
    next = loop->now() + kKeeperTick;
    if (const base::Instant due = cell->due_at(); due > loop->now()) next = std::min(next, due);
  }
  if (const auto cell = weak.lock()) cell->kept_ = false;
}

CredentialReports credential_reports(Loops loops) {
  std::map<std::pair<std::string, std::string>, CredentialReport> merged;
  for (const auto& cell : cells_of(loops)) {
    const CredentialReport one = cell->report();
    CredentialReport& all = merged.try_emplace({one.holder, one.kind}, one).first->second;
    if (all.failure.empty()) all.failure = one.failure;
    if (one.ends != base::kNoTimestamp && (all.ends == base::kNoTimestamp || one.ends < all.ends)) {
      all.ends = one.ends;
      all.ending = one.ending;
    }
  }
  CredentialReports reports;
  for (auto& [name, report] : merged) reports.push_back(std::move(report));
  return reports;
}

Task<> keep_credentials(Loops loops, StopToken token) {
  Loop* loop = loops.front();
  // A task for each, so that a source that hangs holds no other one up.
  Scope keepers(*loop);
  std::map<std::pair<std::string, std::string>, ToldOfCredential> told;
  // Most credentials come into use just after the start.
  for (base::Duration tick = kKeeperTick / 8; co_await sleep_for(*loop, tick, token);) {
    for (const auto& cell : cells_of(loops)) {
      if (cell->claim()) keepers.spawn(CredentialCell::keep(loop, cell, keepers.token()));
    }
    auto before = std::exchange(told, {});
    for (const CredentialReport& report : credential_reports(loops)) {
      const std::pair name(report.holder, report.kind);
      told[name] = tell_news(*loop, report, before[name]);
    }
    tick = std::min(2 * tick, told.empty() ? kIdleKeeperTick : kKeeperTick);
  }
  co_await keepers.stop_and_join();
}

}  // namespace moldau::rt
