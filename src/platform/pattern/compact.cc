#include "pattern/compact.h"

#include <algorithm>
#include <cstdint>

#include <re2/re2.h>

#include "base/result.h"
#include "pattern/internal/compile.h"

namespace moldau::pattern {
namespace {

// Enough for the whole automaton of a pattern such as that of a UUID. RE2 matches without one that
// outgrows it.
constexpr std::int64_t kCompactBytes = std::int64_t{192} << 10;
constexpr std::int64_t kCompactBytesPerInstruction = 1024;

}  // namespace

std::expected<Compact, std::string> Compact::compile(std::string_view text) {
  auto roomy = TRY(internal::compile(text, Origin::kClient, false));
  re2::RE2::Options options = roomy->options();
  options.set_max_mem(std::min(options.max_mem(),
                               kCompactBytes + kCompactBytesPerInstruction * roomy->ProgramSize()));
  auto tight = std::make_shared<const re2::RE2>(roomy->pattern(), options);
  return Compact(tight->ok() ? std::move(tight) : std::move(roomy));
}

bool Compact::matches(std::string_view name) const {
  return re2::RE2::FullMatch({name.data(), name.size()}, *compiled_);
}

std::size_t Compact::instructions() const {
  return static_cast<std::size_t>(compiled_->ProgramSize());
}

// RE2 shares its limit among three kinds of automata, and a match of the whole text needs one.
std::size_t Compact::heap_bytes_max() const {
  return static_cast<std::size_t>(compiled_->options().max_mem()) / 3 + 16 * instructions();
}

}  // namespace moldau::pattern
