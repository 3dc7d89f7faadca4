// Decides which branch of an Avro union a JSON value means. The encoder follows these rules, and
// the decoder names a branch, as in {"Deposit": ...}, exactly where the bare value would be
// ambiguous or would not mean that branch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "serde/avro/model.h"

namespace moldau::serde::avro {

// How a JSON value is written. kDefault is the notation of a field's default in a schema, which
// writes bytes as the characters U+0000 to U+00FF, and has no logical types.
enum class Notation : std::uint8_t { kPlain, kDefault };

// How well a value of JSON suits a type, judged without looking inside. The best comes first.
enum class Fit : std::uint8_t { kExact, kGood, kPossible, kNone };
[[nodiscard]] Fit fit_of(const Type& type, const json::Value& value, Notation notation);

// Whether picking the first of two branches that fit a value equally well would be a guess.
[[nodiscard]] bool are_rivals(const Type& one, const Type& other);

// Returns the name by which JSON refers to this branch. It is unique within a union.
[[nodiscard]] std::string branch_name(const Type& branch);
// Returns the index of the branch that an object's only key names, with or without its namespace.
// Returns nullopt for any other value.
[[nodiscard]] std::optional<std::size_t> branch_named_by(const Type& of_union,
                                                         const json::Value& value);

// Marks, in Type::contested, each union branch whose JSON may look like that of another branch.
// Call it once all types are complete.
void mark_contested(Model& model);

// Whether `text`, the JSON of a value of this branch, must be wrapped in the branch's name. Returns
// nullopt if the types alone do not decide that. They do for the usual unions, which matters
// because asking a Chooser costs more than all the rest of decoding.
[[nodiscard]] std::optional<bool> needs_name_by_type(const Type& of_union, const Type& branch,
                                                     std::string_view text);

struct Choice {
  enum class Form : std::uint8_t { kNone, kBare, kNamed, kAmbiguous };

  Form form = Form::kNone;
  std::size_t branch = 0;
  std::size_t rival = 0;  // the other branch that fits, if `form` is kAmbiguous

  [[nodiscard]] bool is_bare(std::size_t of) const { return form == Form::kBare && branch == of; }
};

// Chooses union branches for the values of one JSON document. `steps` is the remaining work budget.
// Once it is negative, results are invalid.
class Chooser {
 public:
  explicit Chooser(Steps& steps) : steps_(steps) {}

  // Chooses among the branches for which the decoder could have printed exactly this value.
  [[nodiscard]] Choice choose(const Type& of_union, const json::Value& value);

 private:
  [[nodiscard]] Choice choose_anew(const Type& of_union, const json::Value& value);
  [[nodiscard]] bool prints(const Type& type, const json::Value& value);

  Steps& steps_;
  std::map<std::pair<const Type*, const json::Value*>, Choice> known_;
};

}  // namespace moldau::serde::avro
