#include "objects/probe.h"

#include <array>
#include <utility>

#include "base/result.h"
#include "objects/internal/arguments.h"
#include "rt/call_all.h"

namespace moldau::objects {
namespace {

constexpr int kProbeWriters = 4;
constexpr int kProbeRaces = 3;
constexpr const char* kConditionsRemedy =
    "; use a store that keeps the conditions If-Match and If-None-Match (Google Cloud Storage does "
    "not), or a file system with working locks";

// Yields the winner's version.
rt::Task<Result<Version>> race_writers(rt::Loop* loop, Store* store, std::string key, int race,
                                       std::optional<Version> expected, Limit limit) {
  const auto content = [race](std::size_t writer) {
    return base::SharedBytes::copy_of(std::to_string(race) + " " + std::to_string(writer));
  };
  rt::CallAll<Result<Version>> writers(*loop);
  for (std::size_t i = 0; i < kProbeWriters; ++i) {
    writers.add(*loop, store->put_if(key, content(i), expected, limit));
  }
  const auto results = co_await writers;
  std::optional<std::size_t> winner;
  std::optional<Error> trouble;
  std::optional<Error> overtaken;
  for (std::size_t i = 0; i < results.size(); ++i) {
    if (results[i] && winner) co_return unsafe(*store, "two racing conditional writes succeeded");
    if (results[i]) {
      winner = i;
    } else if (results[i].error().is_overtaken) {
      // Ceph responds 500 to the loser of a race. The read below shows who has won.
      overtaken = results[i].error();
    } else if (results[i].error().kind != Error::Kind::kConditionFailed) {
      trouble = results[i].error();
    }
  }
  if (trouble) co_return std::unexpected(*trouble);
  if (!winner && overtaken) co_return std::unexpected(*overtaken);
  if (!winner) {
    co_return internal::failure(Error::Kind::kRefused,
                                store->url() +
                                    " cannot be used: it refused every write whose condition held" +
                                    kConditionsRemedy);
  }
  Object stored = CO_TRY(co_await store->get(key, limit));
  if (stored.bytes != content(*winner)) {
    co_return unsafe(*store, "a read did not return the write that had succeeded before it");
  }
  co_return std::move(stored.version);
}

rt::Task<Result<void>> run_races(rt::Loop* loop, Store* store, std::string key, Limit limit) {
  std::optional<Version> stale;
  std::optional<Version> version;
  for (int race = 0; race < kProbeRaces; ++race) {
    Version won = CO_TRY(co_await race_writers(loop, store, key, race, version, limit));
    stale = std::exchange(version, std::move(won));
  }
  const auto late = co_await store->put_if(key, base::SharedBytes::copy_of("late"), stale, limit);
  if (late) co_return unsafe(*store, "a write succeeded although its condition did not hold");
  if (late.error().kind != Error::Kind::kConditionFailed) co_return std::unexpected(late.error());
  co_return {};
}

}  // namespace

std::unexpected<Error> unsafe(const Store& store, std::string_view what) {
  return std::unexpected(Error{
      .kind = Error::Kind::kRefused,
      .message = store.url() + " is not safe to use: " + std::string(what) + kConditionsRemedy,
      .is_unsafe = true});
}

std::string probe_key(rt::Loop& loop, const std::string& prefix) {
  std::array<std::byte, 12> random{};
  loop.fill_random(random);
  return prefix + base::to_hex(random);
}

rt::Task<Result<void>> probe_conditions(rt::Loop* loop, Store* store, std::string prefix,
                                        Limit limit) {
  const std::string key = probe_key(*loop, prefix);
  CO_TRY(co_await store->learn_conditions(key + "-form", limit));
  auto verdict = co_await run_races(loop, store, key, limit);
  std::ignore = co_await store->remove(key, limit);
  co_return verdict;
}

}  // namespace moldau::objects
