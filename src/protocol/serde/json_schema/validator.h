// Holds values of JSON against a schema's nodes, within a number of steps.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "serde/json_schema/model.h"

namespace moldau::serde::json_schema {

// A step is one subschema held against one value, or 64 steps of a pattern at its worst.
inline constexpr std::size_t kStepsPerRecord = 32'768;
inline constexpr std::size_t kStepsPerByte = 32;

// By default Connect writes a decimal as base64, although its own schema says "number".
enum class Decimals : std::uint8_t { kAsDeclared, kAlsoBase64 };

class Validator {
 public:
  // Takes what it spends off `steps`.
  explicit Validator(std::int64_t& steps, Decimals decimals = Decimals::kAsDeclared)
      : steps_(steps), decimals_(decimals) {}

  // A value passes unless it breaks a rule, whatever the parts that cannot be checked would say.
  [[nodiscard]] Result<void> validate(const Node& node, const json::Value& value);
  // After a value has passed: a keyword or pattern that might have refused it.
  [[nodiscard]] std::optional<std::string_view> unchecked() const;
  // Nothing if it cannot tell.
  [[nodiscard]] std::optional<bool> accepts(const Node& node, const json::Value& value);
  [[nodiscard]] std::optional<bool> finds(const Regex& regex, std::string_view text);

 private:
  enum class Fit : std::uint8_t { kNo, kPerhaps, kYes };

  // These return false after they have set the error, which a trial leaves out.
  bool fits(const Node* node, const json::Value& value);
  bool fits_anew(const Node& node, const json::Value& value);
  bool fits_with_unevaluated(const Node& node, const Node& rest, const json::Value& value);
  bool fits_number(const Node& node, const json::Value& value);
  bool fits_string(const Node& node, const json::Value& value);
  bool fits_array(const Node& node, const json::Value& value);
  bool fits_object(const Node& node, const json::Value& value);
  bool fits_property(const Node& node, const json::Value& object, std::size_t index);
  bool fits_other_property(const Node& rest, const json::Value& member);
  bool fits_choices(const Node& node, const json::Value& value);
  bool fits_count(Range range, std::size_t count, std::string_view what);
  bool spend(std::size_t steps);
  bool give_up(Error why);
  template <class Describe>
  bool fail(Describe describe);

  Fit trial(const Node& node, const json::Value& value);
  Fit matches(const Regex& regex, std::string_view text);
  // False for kNo. Counts kPerhaps as a doubt.
  bool may_hold(Fit fit);
  void note_evaluated(const json::Value& value, std::size_t index);

  std::int64_t& steps_;
  Decimals decimals_;
  std::size_t depth_ = 0;
  bool in_trial_ = false;
  std::size_t doubts_ = 0;
  std::string_view unchecked_;    // the last that was met
  std::optional<Error> gave_up_;  // overrides every verdict
  Error error_;
  // The innermost value for which a node with `unevaluated_*` is being checked, and the indexes of
  // its evaluated members. It is a stack: a subschema that fails takes its entries off again.
  const json::Value* tracked_ = nullptr;
  std::vector<std::uint32_t> evaluated_;
  // Of shared nodes, which would else be tried once for each way that leads to them.
  std::map<std::pair<const Node*, const json::Value*>, bool> known_;
};

}  // namespace moldau::serde::json_schema
