#include "apis/match_names.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "rt/work.h"

namespace moldau::broker {
namespace {

// A slice ends with the name that reaches these bytes, or its steps.
constexpr std::size_t kSliceNameBytes = std::size_t{256} << 10;
// Most expressions need far fewer steps than they might. So while slices are quick, each may take
// twice the steps of the one before, and compiling does not become most of the work.
constexpr std::uint64_t kSliceStepsMin = 20'000'000;
constexpr std::uint64_t kSliceStepsMax = 16 * kSliceStepsMin;
constexpr base::Duration kQuickSlice = std::chrono::milliseconds(100);
// Any expression may be held against any name of a topic. Ids may be a hundred times as long.
constexpr std::uint64_t kNameStepsMax = 200'000'000;

struct NameSlice {
  std::string expression;
  pattern::Origin origin = pattern::Origin::kClient;
  std::uint64_t steps = 0;
  std::vector<std::string> names;
};

// For the first names, at least one if there is any.
std::expected<std::vector<bool>, std::string> match_slice(const NameSlice& slice) {
  const pattern::Pattern compiled = TRY(pattern::Pattern::compile(slice.expression, slice.origin));
  std::vector<bool> matches;
  std::uint64_t steps = 0;
  for (const std::string& name : slice.names) {
    if (slice.origin == pattern::Origin::kClient && compiled.steps(name) > kNameStepsMax) {
      return std::unexpected("it is too large for a name of " + std::to_string(name.size()) +
                             " bytes");
    }
    matches.push_back(compiled.matches(name));
    steps += compiled.steps(name);
    if (steps >= slice.steps) break;
  }
  return matches;
}

NameSlice slice_from(const NameQuestion& question, std::size_t first, std::uint64_t steps) {
  NameSlice slice{
      .expression = std::string(question.expression), .origin = question.origin, .steps = steps};
  std::size_t bytes = 0;
  for (const std::string_view name : question.names.subspan(first)) {
    bytes += slice.names.emplace_back(name).size();
    if (bytes >= kSliceNameBytes || slice.names.size() == kNamesInSliceMax) break;
  }
  return slice;
}

}  // namespace

rt::Task<std::expected<std::vector<std::size_t>, std::string>> match_names(rt::Loop* loop,
                                                                           NameQuestion question) {
  std::vector<std::size_t> found;
  std::size_t next = 0;
  std::uint64_t steps = kSliceStepsMin;
  do {
    rt::Turns::Turn turn;
    if (question.turns != nullptr) turn = co_await question.turns->take();
    if (question.stop.stop_requested()) co_return std::unexpected("nobody waits for it any more");
    const base::Instant began = loop->now();
    const auto matches = co_await rt::run_work(
        *loop, [slice = slice_from(question, next, steps)] { return match_slice(slice); });
    if (!matches) co_return std::unexpected(matches.error());
    const bool quick = loop->now() - began < kQuickSlice;
    steps = quick ? std::min(2 * steps, kSliceStepsMax) : kSliceStepsMin;
    for (const bool is_match : *matches) {
      if (is_match) found.push_back(next);
      ++next;
    }
  } while (next < question.names.size());
  co_return found;
}

}  // namespace moldau::broker
