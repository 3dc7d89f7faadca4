#include "cmd/moldau/records/csv_json.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

#include "base/bytes.h"
#include "base/digits.h"
#include "base/iso_time.h"
#include "base/json_text.h"
#include "base/result.h"
#include "base/text.h"
#include "cmd/moldau/records/json_members.h"

namespace moldau::cmd::csv {
namespace {

// A spreadsheet saves a whole number of so many digits like 1.23457E+11.
constexpr std::int64_t kAbbreviatedDigitsMin = 12;

// Without case, spaces, hyphens and underscores.
std::string folded_name(std::string_view name) {
  std::string folded = base::lower(name);
  std::erase_if(folded, [](char letter) { return std::string_view(" -_").contains(letter); });
  return folded;
}

// Returns how many digits it has removed.
std::size_t skip_digits(std::string_view& text) {
  const std::size_t count = std::min(text.find_first_not_of("0123456789"), text.size());
  text.remove_prefix(count);
  return count;
}

bool skip_one_of(std::string_view& text, std::string_view letters) {
  if (text.empty() || !letters.contains(text[0])) return false;
  text.remove_prefix(1);
  return true;
}

bool has_leading_zero(std::string_view number) {
  skip_one_of(number, "+-");
  return number.starts_with('0') && skip_digits(number) > 1;
}

// One to three digits, a point, and three digits.
bool may_have_thousands_point(std::string_view number) {
  skip_one_of(number, "+-");
  if (number.starts_with('0')) return false;
  const std::size_t whole = skip_digits(number);
  return whole >= 1 && whole <= 3 && skip_one_of(number, ".") && skip_digits(number) == 3 &&
         number.empty();
}

bool is_json_number(std::string_view text) {
  if (has_leading_zero(text)) return false;
  skip_one_of(text, "-");
  if (skip_digits(text) == 0) return false;
  if (skip_one_of(text, ".") && skip_digits(text) == 0) return false;
  if (!skip_one_of(text, "eE")) return text.empty();
  skip_one_of(text, "+-");
  return skip_digits(text) > 0 && text.empty();
}

bool is_number(std::string_view field) { return base::Digits::of(field).complete; }

// The field as a number or a boolean of JSON. Empty if it is neither.
std::string_view literal_of(std::string_view field) {
  if (is_json_number(field)) return field;
  for (const std::string_view word : {"true", "false"}) {
    if (field.size() == word.size() && base::lower(field) == word) return word;
  }
  return {};
}

// The JSON for what PostgreSQL, MySQL or SQLite mean by the field. Empty if it is no such word.
std::string_view meaning_of(std::string_view field) {
  if (field == "t" || field == "1") return "true";
  if (field == "f" || field == "0") return "false";
  if (field == "NULL") return "null";
  if (field == "Inf") return R"("Infinity")";
  return field == "-Inf" ? R"("-Infinity")" : "";
}

std::string misfit_of(std::string_view name, std::string_view field, std::string_view why) {
  if (field.empty()) {
    return fmt::format("the column {} is empty, which does not fit the schema: {}", cited(name),
                       why);
  }
  std::string text = fmt::format("the column {} has {}, which does not fit the schema: {}",
                                 cited(name), cited(field), why);
  if (looks_numeric(field) && field.contains(',')) {
    text += " Write a number with a decimal point, and with nothing between its thousands.";
  } else if (has_leading_zero(field) && base::Digits::of(field).complete) {
    text += " As a number it would lose its leading zeros.";
  } else if (field == "infinity" || field == "-infinity") {
    text += " Only a string can hold an infinite time; or export it as null, with nullif().";
  }
  return text;
}

// Why a reader would not get the number that the field means. `shown` is what the reader gets,
// without quotes. Empty if nothing is wrong.
std::string change_of(std::string_view field, std::string_view shown) {
  if (field == shown) return "";
  const base::Digits given = base::Digits::of(field);
  const base::Digits stored = base::Digits::of(shown);
  if (!stored.complete) return "";
  if (has_leading_zero(field)) {
    return "as a number it would lose its leading zeros; remove them, or make the field a string";
  }
  if (given.integer) {
    if (given.count() == 0 || base::Decimal::of(given) == base::Decimal::of(stored)) return "";
    return fmt::format("the field's type would round it to {}; give the field a wider type", shown);
  }
  if (!stored.integer) return "";
  if (may_have_thousands_point(field)) {
    return "its point may separate thousands; write the whole number with digits only";
  }
  const auto written = std::ranges::count_if(field.substr(0, field.find_first_of("eE")),
                                             [](char one) { return one >= '0' && one <= '9'; });
  if (given.magnitude < kAbbreviatedDigitsMin || written >= given.magnitude) return "";
  return "it lacks its last digits, so a spreadsheet may have rounded it; write all digits";
}

// A spreadsheet counts days since 1900, and seconds in place of milliseconds fall into 1970. So of
// all numbers for dates and times, only one that gives a timestamp of another year is believed.
std::string misread_time_of(std::string_view shown) {
  if (shown.contains('T') && !shown.starts_with("1970-")) return "";
  return "the field is a date or a time, and the number may have another unit than the schema; "
         "write it like 2026-01-31, 12:00:00 or 2026-01-31T12:00:00Z";
}

}  // namespace

JsonWriter::JsonWriter(std::span<const std::string> names, Typing typing)
    : typing_(std::move(typing)) {
  for (const std::string& name : names) {
    by_name_.emplace(name, columns_.size());
    by_folded_name_.emplace(folded_name(name), columns_.size());
    Column column{.name = name, .cited_path = "["};
    base::append_json_string(column.json_name, name);
    base::append_json_string(column.cited_path, name, base::JsonEscapes::kAllControls);
    column.cited_path += ']';
    columns_.push_back(std::move(column));
  }
  if (typing_.schema == nullptr || typing_.schema->format() != serde::Format::kAvro) return;
  reading_ = std::make_unique<serde::Reading>();
  reading_->names.insert(names.begin(), names.end());
  avro_reader_ = typing_.schema->reader(*typing_.schema, *reading_);
}

JsonWriter JsonWriter::of_key(const std::string& name, Typing typing) {
  // A schema of objects takes an empty one, or names a member that is missing.
  const auto probe = typing.schema->from_json("{}", typing.message);
  JsonWriter writer(std::span(&name, 1), std::move(typing));
  writer.is_object_ = probe.has_value() || !probe.error().path.empty();
  return writer;
}

std::expected<void, std::string> JsonWriter::check_names() const {
  if (typing_.schema == nullptr || typing_.schema->format() != serde::Format::kJson) return {};
  const std::string schema = typing_.schema->text(serde::TextForm::kCanonical);
  if (!schema.starts_with('{')) return {};
  const std::string_view properties = member_text(schema, "properties");
  if (!properties.starts_with('{')) return {};
  std::string error;
  for_each_member(properties, [&](std::string_view property, std::string_view /*text*/) {
    const auto found = by_folded_name_.find(folded_name(property));
    if (found == by_folded_name_.end() || by_name_.contains(property)) return;
    const std::string& name = columns_[found->second].name;
    if (!member_text(properties, name).empty()) return;
    error = fmt::format("the schema spells the column {} as {}; rename the column", cited(name),
                        cited(property));
  });
  if (error.empty()) return {};
  return std::unexpected(std::move(error));
}

std::expected<std::string_view, std::string> JsonWriter::write(std::span<std::string> fields,
                                                               std::span<const Given> given) {
  if (typing_.schema == nullptr) {
    for (std::size_t i = 0; i < columns_.size(); ++i) {
      columns_[i].spelling = given[i] == Given::kNull ? Spelling::kNull : Spelling::kString;
    }
    compose(fields);
    return std::string_view(json_);
  }
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    columns_[i].given = given[i];
    begin_field(columns_[i], fields[i]);
  }
  for (;;) {
    const std::string payload = TRY(encode(fields));
    find_times(fields);
    const std::vector<Shown> values = read_back(payload);
    const bool has_respelled = TRY(respell_decimals(fields, values));
    if (has_respelled) continue;
    TRY(check_numbers(fields, values));
    for (std::size_t i = 0; i < columns_.size() && doubts_.zoneless.empty(); ++i) {
      if (columns_[i].spelling == Spelling::kUtc) doubts_.zoneless = fields[i];
    }
    return std::string_view(json_);
  }
}

JsonWriter::Sort JsonWriter::sort_of(std::string_view field, Given given) {
  if (field.empty()) return given == Given::kNull ? Sort::kNull : Sort::kEmpty;
  const bool is_word = !meaning_of(field).empty();
  if (!literal_of(field).empty()) return is_word ? Sort::kBit : Sort::kLiteral;
  if (is_word) return Sort::kWord;
  const auto time = base::IsoTime::of(field, ~0U);
  return time && time->has_time && !time->has_zone ? Sort::kZoneless : Sort::kText;
}

// In the order in which they are tried.
std::span<const JsonWriter::Spelling> JsonWriter::spellings_of(Sort sort) {
  using enum Spelling;
  static constexpr std::array kOfNull{kNull, kString, kAbsent};
  static constexpr std::array kOfEmpty{kString, kNull, kAbsent};
  static constexpr std::array kOfBit{kString, kLiteral, kWord};
  static constexpr std::array kOfWord{kString, kWord};
  static constexpr std::array kOfZoneless{kString, kUtc};
  switch (sort) {
    case Sort::kNull:
      return kOfNull;
    case Sort::kEmpty:
      return kOfEmpty;
    case Sort::kBit:
      return kOfBit;
    case Sort::kWord:
      return kOfWord;
    case Sort::kZoneless:
      return kOfZoneless;
    default:
      return std::span(kOfBit).first(sort == Sort::kLiteral ? 2 : 1);
  }
}

void JsonWriter::begin_field(Column& column, std::string_view field) {
  column.sort = sort_of(field, column.given);
  column.spelling = spellings_of(column.sort)[column.preferred.at(std::to_underlying(column.sort))];
  column.refusals = 0;
  column.first_error.reset();
}

void JsonWriter::compose(std::span<const std::string> fields) {
  json_ = is_object_ ? "{" : "";
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    const Column& column = columns_[i];
    if (column.spelling == Spelling::kAbsent) continue;
    if (json_.size() > 1) json_ += ',';
    if (is_object_) json_.append(column.json_name).append(":");
    if (column.spelling == Spelling::kString) {
      base::append_json_string(json_, fields[i]);
    } else if (column.spelling == Spelling::kUtc) {
      base::append_json_string(json_, fields[i] + "Z");
    } else if (column.spelling == Spelling::kWord) {
      json_ += meaning_of(fields[i]);
    } else {
      json_ += column.spelling == Spelling::kNull ? "null" : literal_of(fields[i]);
    }
  }
  if (is_object_) json_ += '}';
}

// Each attempt that fails uses up one of a column's spellings, or the blanks of its field.
std::expected<std::string, std::string> JsonWriter::encode(std::span<std::string> fields) {
  for (;;) {
    compose(fields);
    serde::Result<std::string> payload = typing_.schema->from_json(json_, typing_.message);
    if (payload) return std::move(*payload);
    const serde::Error& error = payload.error();
    const auto column = std::ranges::find_if(columns_, [&](const Column& one) {
      return !is_object_ || error.path == one.name || error.path == one.cited_path;
    });
    if (column == columns_.end()) {
      return std::unexpected("the row does not fit the schema: " + error.text());
    }
    std::string& field = fields[static_cast<std::size_t>(column - columns_.begin())];
    if (respell(*column, field, error.message)) continue;
    std::string why = column->first_error.value_or(error.message);
    if (why != error.message && column->spelling == Spelling::kLiteral) why += " " + error.message;
    return std::unexpected(misfit_of(column->name, field, why));
  }
}

// False if the schema has refused each spelling of the field.
bool JsonWriter::respell(Column& column, std::string& field, std::string_view error) {
  if (column.given == Given::kBare && base::trim(field, kCsvPadding).size() < field.size()) {
    field = std::string(base::trim(field, kCsvPadding));
    begin_field(column, field);
    return true;
  }
  const std::span<const Spelling> all = spellings_of(column.sort);
  if (++column.refusals == all.size()) return false;
  if (!column.first_error && !field.empty()) column.first_error = std::string(error);
  std::size_t& preferred = column.preferred.at(std::to_underlying(column.sort));
  preferred = (preferred + 1) % all.size();
  column.spelling = all[preferred];
  return true;
}

// Connect's decimal takes a string for base64, and 1250 and NULL are base64 of other numbers.
std::expected<bool, std::string> JsonWriter::respell_decimals(std::span<std::string> fields,
                                                              std::span<const Shown> values) {
  if (!avro_reader_) return false;
  constexpr std::string_view kWhy = "A decimal is a number.";
  bool has_respelled = false;
  for (const auto& [at, shown] : values) {
    Column& column = columns_[at];
    if (column.spelling != Spelling::kString || !is_json_number(shown)) continue;
    if (!respell(column, fields[at], kWhy)) {
      return std::unexpected(
          misfit_of(column.name, fields[at], column.first_error.value_or(std::string(kWhy))));
    }
    has_respelled = true;
  }
  return has_respelled;
}

// JSON Schema stores a number as it is written, so no reader shows that the column is of integers.
// The schema shows it by refusing a fraction.
bool JsonWriter::is_doubtful_integer(std::span<const std::string> fields, std::size_t at) {
  constexpr std::int64_t kZerosMax = 400;
  if (typing_.schema->format() != serde::Format::kJson || !fields[at].contains('.') ||
      columns_[at].spelling != Spelling::kLiteral) {
    return false;
  }
  const base::Decimal number = base::Decimal::parse(fields[at]);
  if (!number.is_integer() || number.exponent > kZerosMax || number.digits.empty()) return false;
  const std::string whole = (number.negative ? "-" : "") + number.digits +
                            std::string(static_cast<std::size_t>(number.exponent), '0');
  if (change_of(fields[at], whole).empty()) return false;
  std::vector<std::string> probe(fields.begin(), fields.end());
  probe[at] = whole + ".5";
  compose(probe);
  const bool takes_fraction = typing_.schema->from_json(json_, typing_.message).has_value();
  compose(fields);
  return !takes_fraction;
}

// Avro takes any number for a date or a time. It shows that type by giving 0 back in ISO 8601.
void JsonWriter::find_times(std::span<const std::string> fields) {
  if (typing_.schema->format() != serde::Format::kAvro) return;
  std::vector<std::string> zeros;
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    Column& column = columns_[i];
    if (column.spelling != Spelling::kLiteral || column.is_time.has_value()) continue;
    if (!is_number(fields[i])) continue;
    if (zeros.empty()) zeros.assign(fields.begin(), fields.end());
    zeros[i] = "0";
    column.is_time = false;
  }
  if (zeros.empty()) return;
  compose(zeros);
  const auto payload = typing_.schema->from_json(json_, typing_.message);
  compose(fields);
  if (!payload) return;
  for (const auto& [at, shown] : read_back(*payload)) {
    if (columns_[at].spelling != Spelling::kLiteral || zeros[at] != "0") continue;
    columns_[at].is_time = shown.starts_with("\"1970-") || shown.starts_with("\"00:");
  }
}

std::expected<void, std::string> JsonWriter::check_numbers(std::span<const std::string> fields,
                                                           std::span<const Shown> values) {
  for (const auto& [at, shown] : values) {
    const std::string& field = fields[at];
    const Column& column = columns_[at];
    if (!is_number(field)) continue;
    if (doubts_.thousands.empty() && !shown.starts_with('"') && may_have_thousands_point(field)) {
      doubts_.thousands = field;
    }
    if (doubts_.rounded.empty() && is_doubtful_integer(fields, at)) doubts_.rounded = field;
    const std::string_view plain = base::trim(shown, "\"");
    const std::string why =
        column.is_time.value_or(false) ? misread_time_of(plain) : change_of(field, plain);
    if (why.empty()) continue;
    return std::unexpected(
        fmt::format("the column {} has {}: {}", cited(column.name), cited(field), why));
  }
  return {};
}

std::vector<JsonWriter::Shown> JsonWriter::read_back(std::string_view payload) {
  std::vector<Shown> all;
  decoded_.clear();
  // A record that has passed from_json() fails here only if its JSON is beyond a reader's limits.
  const base::Bytes bytes = base::as_bytes(payload);
  if (!(avro_reader_ ? avro_reader_(bytes, decoded_) : typing_.schema->to_json(bytes, decoded_))) {
    return all;
  }
  if (!is_object_) {
    all.push_back({.column = 0, .json = decoded_});
  } else if (decoded_.starts_with('{')) {
    for_each_member(decoded_, [&](std::string_view name, std::string_view text) {
      if (const auto at = column_shown_as(name)) all.push_back({.column = *at, .json = text});
    });
  }
  return all;
}

std::optional<std::size_t> JsonWriter::column_shown_as(std::string_view name) const {
  if (const auto found = by_name_.find(name); found != by_name_.end()) return found->second;
  // Protobuf takes a field under two names, such as order_id and orderId.
  if (typing_.schema->format() != serde::Format::kProtobuf) return std::nullopt;
  const auto found = by_folded_name_.find(folded_name(name));
  if (found == by_folded_name_.end()) return std::nullopt;
  if (!member_text(decoded_, columns_[found->second].name).empty()) return std::nullopt;
  return found->second;
}

}  // namespace moldau::cmd::csv
