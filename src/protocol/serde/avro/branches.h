// Which branch of a union a value of JSON means. The encoder goes by this, and the decoder names a
// branch, as in {"Deposit": ...}, exactly where the bare value would not mean it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "serde/avro/model.h"

namespace moldau::serde::avro {

// A default writes bytes as the characters U+0000 to U+00FF, and knows no logical types.
enum class Notation : std::uint8_t { kPlain, kDefault };

// How well a value of JSON suits a type, judged without looking inside. The best comes first.
enum class Fit : std::uint8_t { kExact, kGood, kPossible, kNone };
[[nodiscard]] Fit fit_of(const Type& type, const json::Value& value, Notation notation);

// Of two branches that fit equally well: whether to take the first would be a guess.
[[nodiscard]] bool are_rivals(const Type& one, const Type& other);

// Unique within a union.
[[nodiscard]] std::string branch_name(const Type& branch);
// The branch that an object's only key names, also without its namespace.
[[nodiscard]] std::optional<std::size_t> branch_named_by(const Type& of_union,
                                                         const json::Value& value);

// Fills in Type::contested, once all types are complete.
void mark_contested(Model& model);

// Whether `text`, which this branch has printed, needs its name. Nothing unless the types tell,
// as they do in the usual unions; to ask a Chooser costs more than all the rest of decoding.
[[nodiscard]] std::optional<bool> needs_name_by_type(const Type& of_union, const Type& branch,
                                                     std::string_view text);

struct Choice {
  enum class Form : std::uint8_t { kNone, kBare, kNamed, kAmbiguous };

  Form form = Form::kNone;
  std::size_t branch = 0;
  std::size_t rival = 0;  // if it is ambiguous

  [[nodiscard]] bool is_bare(std::size_t of) const { return form == Form::kBare && branch == of; }
};

// For the values of one document. Once `steps` is negative, a result does not count.
class Chooser {
 public:
  explicit Chooser(Steps& steps) : steps_(steps) {}

  // Among the branches for which the decoder could have printed just this value.
  [[nodiscard]] Choice choose(const Type& of_union, const json::Value& value);

 private:
  [[nodiscard]] Choice choose_anew(const Type& of_union, const json::Value& value);
  [[nodiscard]] bool prints(const Type& type, const json::Value& value);

  Steps& steps_;
  std::map<std::pair<const Type*, const json::Value*>, Choice> known_;
};

}  // namespace moldau::serde::avro
