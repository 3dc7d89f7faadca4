// The options of a target. Each is taken on every route, because franz-go adds those of a client
// or a context to all its calls.
#include <algorithm>
#include <span>

#include <fmt/core.h>

#include "base/text.h"
#include "registry/internal/calls.h"

namespace moldau::registry {
namespace {

// Python's client has the names with an underscore.
constexpr std::string_view kFlagOptions[] = {
    "aliases",     "defaultToGlobal", "deleted",    "deletedAsNegative",
    "deletedOnly", "deleted_only",    "fetchMaxId", "fieldsFirst",
    "force",       "latestOnly",      "noWait",     "normalize",
    "permanent",   "recursive",       "strict",     "verbose"};
constexpr std::string_view kTextOptions[] = {"findTags", "format",   "key",           "limit",
                                             "offset",   "ruleType", "subjectPrefix", "value"};
// These are about contexts and associations, of which there are none. Browsers add _ against
// caches, and Node's client writes && in a query.
constexpr std::string_view kIdleOptions[] = {"associationType",
                                             "contextPrefix",
                                             "lifecycle",
                                             "referenceFormat",
                                             "reference_format",
                                             "resourceType",
                                             "subject",
                                             "_",
                                             ""};

// How clients print an argument that was left out.
constexpr std::string_view kUnsetValues[] = {"", "NONE", "NULL", "UNDEFINED"};
constexpr std::string_view kFalseValues[] = {"FALSE", "F", "0", "NO", "N", "OFF"};
constexpr std::string_view kFormatValues[] = {"default", "ignore_extensions", "resolved",
                                              "serialized"};

bool is_among(std::span<const std::string_view> words, std::string_view word) {
  return std::ranges::find(words, word) != words.end();
}

// The rest of a sentence about the option; empty if it is fine.
std::string_view fault_of_option(const Call& call, std::string_view name, std::string_view value) {
  const std::string word = base::upper(value);
  // No value of `verbose` changes the verdict.
  if (is_among(kUnsetValues, word) || name == "verbose") return {};
  // Call::flag() would take 1 or yes for false.
  if (is_among(kFlagOptions, name) && word != "TRUE" && !is_among(kFalseValues, word)) {
    return "must be true or false";
  }
  if (name == "findTags") return "is not served, because this registry does not read tags";
  if (name == "recursive" && word == "TRUE" && call.route == Route::kDeleteMode &&
      call.subject.empty()) {
    return "is not served. Delete the mode of each subject";
  }
  return {};
}

}  // namespace

Result<void> check_options(const Call& call) {
  for (const auto& [name, value] : call.query) {
    const std::string_view fault = fault_of_option(call, name, value);
    if (fault.empty()) continue;
    return refuse(Code::kBadRequest, fmt::format("The option '{}' {}.", name, fault));
  }
  return {};
}

std::string Call::ignored_option() const {
  for (const auto& [name, value] : query) {
    if (!is_among(kFlagOptions, name) && !is_among(kTextOptions, name) &&
        !is_among(kIdleOptions, name)) {
      return name;
    }
    if (name == "format" && !is_among(kFormatValues, value) &&
        !is_among(kUnsetValues, base::upper(value))) {
      return "format=" + value;
    }
    if (name == "verbose" && !flag(name) && !is_among(kFalseValues, base::upper(value)) &&
        !is_among(kUnsetValues, base::upper(value))) {
      return "verbose=" + value;
    }
  }
  return {};
}

}  // namespace moldau::registry
