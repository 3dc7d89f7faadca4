// Credential<T> holds one credential of a process: certificates, a token, a password or a key. It
// rereads its source, keeps the last valid value, backs off after a failure, and reports when the
// value expires. It is a handle, so copies share the value. Any loop; one read runs at a time.
//
// The first use registers a credential in that loop's list. In a node or an edge,
// keep_credentials() finds it there and renews it in the background. In a command-line tool, the
// caller that finds it due renews it.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.h"
#include "rt/credential_report.h"
#include "rt/loop.h"
#include "rt/published.h"
#include "rt/stop.h"
#include "rt/task.h"

namespace moldau::rt {

// The least time between two reads of a credential's source by refresh(). It is limited because
// unauthenticated clients can cause a refresh().
inline constexpr base::Duration kRefreshPauseMin = std::chrono::seconds(5);

struct CredentialTerms {
  std::string holder;  // who uses it: "listener CLIENTS", "link from-main"
  std::string kind;    // what it is: "token", "signing keys"
  // The backoff after a failed read doubles from `pause_min` to `pause_max`. While there is no
  // valid value, it grows only to a second.
  base::Duration pause_min = std::chrono::seconds(1);
  base::Duration pause_max = std::chrono::seconds(10);
};

// What one read of a source yields.
template <class T>
struct Lease {
  std::shared_ptr<const T> value;
  // The time until the next read. Zero means at each use, or each second in the background. nullopt
  // means never.
  std::optional<base::Duration> fresh_for = std::nullopt;
  base::Timestamp ends = base::kNoTimestamp;
  std::string ending = {};  // which part expires at `ends`, if the value has several
};
// The result of one read. The error is a sentence fragment that contains no secret.
template <class T>
using Leased = std::expected<Lease<T>, std::string>;

// The part of Credential<T> that does not depend on T. Credential<T> describes the methods.
class CredentialCell : public std::enable_shared_from_this<CredentialCell> {
 public:
  struct Reader {
    virtual ~Reader() = default;
    virtual Task<Leased<void>> read(Loop* loop, StopToken token) = 0;
  };
  using Source = std::unique_ptr<Reader>;
  using Value = std::shared_ptr<const void>;

  CredentialCell(CredentialTerms terms, Source source, Lease<void> first);

  [[nodiscard]] Value held() const { return state_.load()->lease.value; }
  Task<std::expected<Value, std::string>> get(Loop* loop, StopToken token, base::Instant deadline);
  Task<> refresh(Loop* loop, StopToken token);
  void put(Loop& loop, Leased<void> read);
  void doubt();
  void discard(std::string why);
  [[nodiscard]] base::Instant due_at() const { return due_at_; }
  [[nodiscard]] base::Instant refresh_at() const { return refresh_at_; }
  [[nodiscard]] std::uint64_t reads_begun() const { return reads_begun_; }
  [[nodiscard]] std::uint64_t reads_ended() const { return reads_ended_; }
  [[nodiscard]] CredentialReport report() const;

  // Returns true only to the first caller, which must then run keep(). It is always false for a
  // credential without a source.
  [[nodiscard]] bool claim() { return source_ != nullptr && !kept_.exchange(true); }
  // Renews the credential until the token stops, or its last handle has gone.
  static Task<> keep(Loop* loop, std::weak_ptr<CredentialCell> weak, StopToken token);

 private:
  struct State {
    Lease<void> lease;
    std::string failure = {};  // why the last read failed; empty if it succeeded
    base::Instant read_at = {};
    base::Duration pause{0};
  };

  void enrol(Loop& loop);
  // Reads the source once. Returns false, without reading, if another read is under way.
  Task<bool> read(Loop* loop, StopToken token);

  CredentialTerms terms_;
  Source source_;
  Published<State> state_;
  std::atomic<base::Instant> due_at_{base::Instant{base::Duration::min()}};
  std::atomic<base::Instant> refresh_at_{base::Instant{base::Duration::min()}};
  std::atomic<std::uint64_t> reads_begun_{0};
  std::atomic<std::uint64_t> reads_ended_{0};
  std::atomic<bool> reading_{false};
  std::atomic<bool> enrolled_{false};
  std::atomic<bool> kept_{false};
};

template <class T>
class Credential {
 public:
  using Ref = std::shared_ptr<const T>;

  // `source(loop, token)` is a coroutine that yields Leased<T>, and ends soon after a stop. It runs
  // on any loop and may outlive the handles, so it owns what it uses. It is nullptr for a value
  // that only an operator can replace. `first` is the last valid value until a read succeeds.
  template <class Source>
  Credential(CredentialTerms terms, Source source, Lease<T> first = {})
      : cell_(std::make_shared<CredentialCell>(std::move(terms), reader_of(std::move(source)),
                                               erase(std::move(first)))) {}

  // Returns the last good value, even if it has expired, or null if there is none. It does not read
  // the source.
  [[nodiscard]] Ref held() const { return std::static_pointer_cast<const T>(cell_->held()); }
  // Returns the current value, and reads the source if necessary. Fails only when there is no valid
  // value and the source gives none. While there is a valid value, it never waits for another
  // caller's read; otherwise it waits until the deadline.
  Task<std::expected<Ref, std::string>> get(Loop* loop, StopToken token,
                                            base::Instant deadline = base::kNever) const {
    auto value = co_await cell_->get(loop, token, deadline);
    if (!value) co_return std::unexpected(std::move(value.error()));
    co_return std::static_pointer_cast<const T>(std::move(*value));
  }
  // Reads the source now, because a peer seems to know a newer value. It does so at most once in
  // kRefreshPauseMin.
  Task<> refresh(Loop* loop, StopToken token) const { co_await cell_->refresh(loop, token); }
  // Until then refresh() does nothing.
  [[nodiscard]] base::Instant refresh_at() const { return cell_->refresh_at(); }
  // Once reads_ended() exceeds an earlier reads_begun(), a whole read has run since that call.
  [[nodiscard]] std::uint64_t reads_begun() const { return cell_->reads_begun(); }
  [[nodiscard]] std::uint64_t reads_ended() const { return cell_->reads_ended(); }
  // Stores the result of a read that the holder has made itself.
  void put(Loop& loop, Leased<T> read) const { cell_->put(loop, erase_read(std::move(read))); }
  // Reports that one of several peers has rejected the value. The value stays in use, and the
  // source is read again soon.
  void doubt() const { cell_->doubt(); }
  // Drops the value because the only peer has rejected it. get() fails with `why` until the source
  // has been read again.
  void discard(std::string why) const { cell_->discard(std::move(why)); }
  [[nodiscard]] base::Instant due_at() const { return cell_->due_at(); }
  [[nodiscard]] CredentialReport report() const { return cell_->report(); }

 private:
  static Lease<void> erase(Lease<T> lease) {
    return {std::move(lease.value), lease.fresh_for, lease.ends, std::move(lease.ending)};
  }
  template <class Source>
  struct ReaderOf final : CredentialCell::Reader {
    explicit ReaderOf(Source given) : source(std::move(given)) {}
    Task<Leased<void>> read(Loop* loop, StopToken token) override {
      Leased<T> leased = co_await source(loop, token);
      co_return erase_read(std::move(leased));
    }
    Source source;
  };
  template <class Source>
  static CredentialCell::Source reader_of(Source source) {
    return std::make_unique<ReaderOf<Source>>(std::move(source));
  }
  static CredentialCell::Source reader_of(std::nullptr_t) { return nullptr; }
  static Leased<void> erase_read(Leased<T> read) {
    if (!read) return std::unexpected(std::move(read.error()));
    return erase(std::move(*read));
  }

  std::shared_ptr<CredentialCell> cell_;
};

// Reports on the credentials in use on these loops. Credentials with the same holder and kind share
// one report, which has the earliest expiry and any failure.
[[nodiscard]] CredentialReports credential_reports(Loops loops);
// Renews the credentials of these loops, and logs their failures and expiries. It runs on the first
// loop, until the token stops.
Task<> keep_credentials(Loops loops, StopToken token);

}  // namespace moldau::rt
