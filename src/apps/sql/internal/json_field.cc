#include "sql/internal/json_field.h"

#include <algorithm>
#include <cmath>
#include <cstring>

#include <fmt/core.h>

#include "base/json_escapes.h"
#include "base/json_text.h"
#include "base/number_text.h"
#include "base/result.h"
#include "sql/internal/json_edit.h"

namespace moldau::sql::internal {
namespace {

bool is_json_integer(std::string_view json) {
  serde::take_time_mark(json);
  return std::ranges::all_of(json,
                             [](char one) { return one == '-' || (one >= '0' && one <= '9'); });
}

// Tells most records apart. Their sizes alone are equal too often for the processor to predict.
std::uint64_t sample_of(std::string_view bytes) {
  std::uint64_t sample = bytes.size();
  if (bytes.size() < sizeof sample) return sample;
  for (std::size_t quarter = 1; quarter <= 4; ++quarter) {
    std::uint64_t eight = 0;
    std::memcpy(&eight, bytes.data() + (bytes.size() - sizeof eight) * quarter / 4, sizeof eight);
    sample = sample * 3 + eight;
  }
  return sample;
}

// SQLite makes of these bytes what we would.
bool needs_no_reading(std::string_view bytes) {
  return bytes.starts_with('{') && !bytes.contains('\\') && !bytes.contains('\0');
}

// An argument of json_set() as JSON. False where SQLite has a spelling or an error of its own.
bool append_as_json(std::string& out, const Call& call, std::size_t argument) {
  sqlite3_value* value = call.arguments[argument];
  const int type = sqlite3_value_type(value);
  if (type == SQLITE_BLOB) return false;
  if (type == SQLITE_FLOAT && !std::isfinite(sqlite3_value_double(value))) return false;
  const std::string_view text = type == SQLITE_NULL ? "null" : call.text(argument);
  if (type != SQLITE_TEXT) {
    out += text;
    return true;
  }
  if (sqlite3_value_subtype(value) == kJsonSubtype) {
    // Whether a later path leads into it depends on SQLite's version.
    const bool has_parts = text.starts_with('{') || text.starts_with('[');
    if ((has_parts && argument + 1 < call.arguments.size()) || text.contains('\\')) return false;
    out += text;
    return walk_json(text);
  }
  return std::ranges::none_of(text, [](unsigned char one) { return one < ' '; }) &&
         base::append_json_string(out, text);
}

}  // namespace

std::string path_of_member(std::string_view parent, std::string_view name) {
  const char* quote = name.find_first_of(".[") != name.npos ? "\"" : "";
  return fmt::format("{}.{}{}{}", parent, quote, name, quote);
}

const char* json_type_of(std::string_view json) {
  switch (json[0]) {
    case '{':
      return "object";
    case '[':
      return "array";
    case '"':
      return "text";
    case 't':
      return "true";
    case 'f':
      return "false";
    case 'n':
      return "null";
    default:
      return is_json_integer(json) ? "integer" : "real";
  }
}

// --- Documents and fields -----------------------------------------------------------------------

const JsonFields::Document* JsonFields::walked(std::string_view bytes) {
  const std::uint64_t sample = sample_of(bytes);
  for (const Document& known : documents_) {
    if (known.sample == sample && known.bytes == bytes) return &known;
  }
  Document& document = documents_[next_++ % documents_.size()];
  document.sample = sample;
  document.bytes.clear();
  document.bytes.append(bytes);
  document.root = json_text_in(document.bytes);
  if (document.root.empty() || walk_json(document.root, &document.members)) return &document;
  document.bytes.clear();
  document.root = {};
  return nullptr;
}

Result<const JsonFields::Document*> JsonFields::read(std::string_view bytes) {
  if (const Document* document = walked(bytes)) return document;
  // Since 3.42 SQLite also reads JSON5, and since 3.45 a binary form, in which these are the types
  // of arrays and objects. Other blobs would pass for it by chance.
  const int type = bytes[0] & 0x0F;
  const bool text = is_text(base::as_bytes(bytes));
  if (text || type == 11 || type == 12) {
    sqlite3_stmt* convert = TRY(functions_->builtin(text ? "json(CAST(? AS TEXT))" : "json(?)"));
    bind_bytes(convert, 1, base::as_bytes(bytes));
    const auto converted = functions_->text_of_builtin(convert).value_or(std::nullopt);
    if (converted && walk_json(*converted)) return read(*converted);
  }
  functions_->culprit = bytes;
  return fail(ErrorKind::kRecord, std::string(kMalformedJson));
}

void JsonFields::expect(std::string_view path) {
  if (fields_.size() == kFieldsMax) return;
  Field field{.path = JsonPath::parse(path)};
  field.expected = field.path.has_value();
  fields_.emplace(path, std::move(field));
}

void JsonFields::expect_edit(std::string_view path, EditedPaths::Edit edit) {
  edited_paths_.add(path, edit);
  if (edit.may_add) return;
  expect(path);
  allow_missing(path);  // edited_paths_ judges its spelling
  if (edit.of_patch) removed_by_patches_.emplace_back(path);
}

void JsonFields::expect_patch(std::string_view patch, const std::string& parent, int depth) {
  constexpr int kPatchDepthMax = 16;
  JsonMembers members;
  if (!patch.starts_with('{'))
    return expect_edit(parent, {.may_add = patch != "null", .of_patch = true});
  if (depth > kPatchDepthMax || !walk_json(patch, &members)) return;
  for (const JsonMember& member : members) {
    std::string name;
    base::append_json_unescaped(name, member.name);
    expect_patch(member.value, path_of_member(parent, name), depth + 1);
  }
}

void JsonFields::allow_missing(std::string_view path) {
  const auto field = fields_.find(path);
  if (field != fields_.end()) field->second.may_be_missing = true;
}

void JsonFields::reject_misspelt() {
  for (const auto& [path, field] : fields_) {
    if (!field.expected || field.may_be_missing || field.other_spelling.empty()) continue;
    // A query that names both spellings knows of them.
    const auto is_alike = [name = folded_name(path)](const auto& one) {
      return folded_name(one.first) == name;
    };
    if (std::ranges::count_if(fields_, is_alike) > 1) continue;
    functions_->reject(
        Blame::kQuery,
        fmt::format("no record that the query has looked into has the field {}, and some have {}; "
                    "write that name. json_type(value, PATH) asks whether a field is there",
                    excerpt_of(path), excerpt_of(field.other_spelling)));
  }
}

void JsonFields::warn_of_missing(bool last) {
  if (!std::exchange(may_miss_, false) && !last) return;
  for (auto& [path, field] : fields_) {
    if (field.documents < (last ? 1 : sought_after_) || !std::exchange(field.expected, false))
      continue;
    functions_->warn("field " + path,
                     "no record that the query has looked into has the field " + excerpt_of(path) +
                         "; names count case, and a name with a dot is written '$.a.\"b.c\"'");
  }
}

Result<std::string_view> JsonFields::find(const Document& document, std::string_view path) {
  if (document.root.empty()) return std::string_view();
  const auto watched = fields_.find(path);
  Field once;
  if (watched == fields_.end()) once.path = JsonPath::parse(path);
  Field& field = watched != fields_.end() ? watched->second : once;
  if (!field.path) {
    return fail(ErrorKind::kQuery,
                excerpt_of(path) + " is no path into JSON, as '$.legs[0].odds' and '$.\"a.b\"' " +
                    "are; json_each(t.value, '$.legs') gives all elements of an array");
  }
  const JsonPath::Found found = field.path->find(document.root, document.members);
  if (!found.value.empty()) field.expected = false;
  if (field.expected && field.documents < kSpellingDocumentsMax && field.other_spelling.empty()) {
    if (auto other = field_spelled_like(folded_name(path), document.members))
      field.other_spelling = std::move(other->path);
  }
  if (field.expected && ++field.documents == sought_after_) may_miss_ = true;
  if (found.repeated && !functions_->has_warned("repeated")) {
    functions_->warn("repeated",
                     "a record has the field " + excerpt_of(path) +
                         " more than once, and the first counts; json_each() gives all");
  }
  return found.value;
}

Result<std::string_view> JsonFields::find(const Call& call) {
  const Document* document = TRY(read(call.text(0)));
  if (call.arguments.size() == 1) return document->root;
  const std::string_view path = call.text(1);
  if (path.empty() && call.has_null()) return std::string_view();
  return find(*document, path);
}

// --- Results ------------------------------------------------------------------------------------

// ALTER TABLE changes the unit of a column, and older records keep theirs.
void JsonFields::note_unit(std::string_view path, serde::CountOf unit) {
  const auto field = fields_.find(path);
  if (unit == serde::CountOf::kNothing || field == fields_.end()) return;
  const serde::CountOf last = std::exchange(field->second.unit, unit);
  if (last == unit || last == serde::CountOf::kNothing || functions_->has_warned("units")) return;
  functions_->warn("units", "the field " + excerpt_of(path) +
                                " holds times that are stored in different units; to show them "
                                "alike, put a function of dates around it, such as datetime()");
}

void JsonFields::give_json(sqlite3_context* result, std::string_view json) {
  scratch_.clear();
  append_plain_json(scratch_, json, Respell::kAll);
  give_text(result, scratch_);
}

Result<void> JsonFields::give_number(sqlite3_context* result, std::string_view json) {
  if (const auto number = base::parse_integer(json)) {
    sqlite3_result_int64(result, *number);
    return {};
  }
  // SQLite rounds in a way of its own, and the field has to equal the same digits in the query.
  sqlite3_stmt* convert = TRY(functions_->builtin("CAST(? AS REAL)"));
  sqlite3_bind_text64(convert, 1, json.data(), json.size(), SQLITE_STATIC, SQLITE_UTF8);
  TRY(functions_->give_builtin(convert, result));
  return {};
}

std::string_view JsonFields::text_of_string(std::string_view json) {
  const std::string_view text = json.substr(1, json.size() - 2);
  if (!text.contains('\\')) return text;
  scratch_.clear();
  base::append_json_unescaped(scratch_, text);
  return scratch_;
}

void JsonFields::give_in(sqlite3_context* result, Use use, std::string_view json) {
  if (json.empty() || json[0] == 'n') return;
  if (json[0] == '"') return forms_.give(result, use, {Kind::kText, text_of_string(json)});
  if (json[0] <= '9') return forms_.give(result, use, Typed::number(json));
  if (json[0] == 't' || json[0] == 'f') {
    return forms_.give(result, use, {Kind::kBoolean, json, json[0] == 't' ? 1 : 0});
  }
  scratch_.clear();
  append_plain_json(scratch_, json, Respell::kAll);
  forms_.give(result, use, {Kind::kContainer, scratch_});
}

Result<void> JsonFields::give(sqlite3_context* result, std::string_view json, bool typed) {
  if (json.empty() || json[0] == 'n') return {};
  if (json[0] == '"') {
    give_text(result, text_of_string(json));
  } else if (json[0] == '{' || json[0] == '[') {
    give_json(result, json);
    if (typed) sqlite3_result_subtype(result, kJsonSubtype);
  } else if (json[0] == 't' || json[0] == 'f') {
    sqlite3_result_int(result, json[0] == 't' ? 1 : 0);
  } else {
    return give_number(result, json);
  }
  return {};
}

// --- The functions ------------------------------------------------------------------------------

Result<void> JsonFields::extract(const Call& call) {
  if (call.arguments.size() < 2 || call.has_null()) return {};
  if (call.arguments.size() == 2) return give(call.result, TRY(find(call)), true);
  const Document* document = TRY(read(call.text(0)));
  if (document->root.empty()) return {};
  std::string list;
  for (std::size_t i = 1; i < call.arguments.size(); ++i) {
    const std::string_view json = TRY(find(*document, call.text(i)));
    list.append(i == 1 ? "[" : ",").append(json.empty() ? "null" : json);
  }
  return give(call.result, list + "]", true);
}

Result<void> JsonFields::bind_document(sqlite3_stmt* statement, int at, std::string_view bytes) {
  if (needs_no_reading(bytes)) {
    sqlite3_bind_text(statement, at, bytes.data(), -1, SQLITE_STATIC);
    return {};
  }
  const Document* document = TRY(read(bytes));
  if (document->root.empty()) {
    // NULL would be written as a tombstone.
    functions_->culprit = bytes;
    return fail(ErrorKind::kRecord, std::string(kMalformedJson));
  }
  std::string_view text = document->root;
  if (text.contains('\\')) {
    scratch_.clear();
    append_plain_json(scratch_, text, Respell::kNames);
    text = scratch_;
  }
  sqlite3_bind_text64(statement, at, text.data(), text.size(), SQLITE_TRANSIENT, SQLITE_UTF8);
  return {};
}

// json_set() without a second statement for each row, which costs as much as the work. False if the
// call is not that simple.
bool JsonFields::set_members(const Call& call) {
  if (call.arguments.size() < 3 || call.arguments.size() % 2 == 0) return false;
  edited_ = call.text(0);
  for (std::size_t i = 1; i < call.arguments.size(); i += 2) {
    scratch_.clear();
    if (!append_as_json(scratch_, call, i + 1) ||
        !set_json_member(edited_, call.text(i), scratch_, members_)) {
      return false;
    }
  }
  scratch_.clear();
  append_plain_json(scratch_, edited_, Respell::kNames);
  give_text(call.result, scratch_);
  sqlite3_result_subtype(call.result, kJsonSubtype);
  return true;
}

// An edit does nothing where its path leads nowhere, which leaves a field that was to be hidden.
void JsonFields::check_edited_paths(std::string_view name, const Call& call) {
  const Document* document = nullptr;
  const auto has_document = [&] {
    if (document == nullptr) document = walked(call.text(0));
    return document != nullptr;
  };
  const auto count = [&](std::string_view path) {
    const auto field = fields_.find(path);
    if (field != fields_.end() && field->second.expected && has_document())
      std::ignore = find(*document, path);
  };
  std::optional<std::string> mistake;
  if (name == "json_patch") {
    std::ranges::for_each(removed_by_patches_, count);
    if (edited_paths_.needs_check(call.text(0)) && has_document())
      mistake = edited_paths_.check_patches(document->root, document->members);
  } else if (name == "json_remove" || name == "json_replace" || name == "json_set") {
    const bool checks = edited_paths_.needs_check(call.text(0));
    for (std::size_t i = 1; i < call.arguments.size(); i += name == "json_remove" ? 1 : 2) {
      count(call.text(i));
      if (checks && !mistake && has_document())
        mistake = edited_paths_.check(call.text(i), document->root, document->members);
    }
  }
  // A dead letter would carry the field too.
  if (mistake) functions_->mistake = {.blame = Blame::kQuery, .text = *std::move(mistake)};
}

// SQLite's own function does the work, once the names in documents and paths have one spelling.
Result<void> JsonFields::edit(std::string_view name, const Call& call) {
  if (call.arguments.empty()) return {};
  check_edited_paths(name, call);
  if (name == "json_set" && set_members(call)) return {};
  const bool patch = name == "json_patch";
  const bool removes = name == "json_remove";
  std::string& expression = expression_.assign(name).append("(?");
  for (sqlite3_value* value : call.arguments.subspan(1)) {
    // A parameter has no subtype.
    expression += sqlite3_value_subtype(value) == kJsonSubtype ? ",json(?)" : ",?";
  }
  expression += ')';
  // Reading a document may prepare another statement, and push this one out.
  for (std::size_t i = 0; i < (patch ? 2U : 1U); ++i) {
    if (sqlite3_value_type(call.arguments[i]) == SQLITE_NULL) return {};
    if (!needs_no_reading(call.text(i))) TRY(read(call.text(i)));
  }
  sqlite3_stmt* statement = TRY(functions_->builtin(expression));
  for (std::size_t i = 0; i < call.arguments.size(); ++i) {
    const int at = static_cast<int>(i) + 1;
    if (i == 0 || patch) {
      TRY(bind_document(statement, at, call.text(i)));
    } else if ((removes || i % 2 == 1) && call.text(i).contains('\\')) {
      scratch_.clear();
      append_respelled(scratch_, call.text(i));
      sqlite3_bind_text(statement, at, scratch_.c_str(), -1, SQLITE_TRANSIENT);
    } else {
      sqlite3_bind_value(statement, at, call.arguments[i]);
    }
  }
  const Result<bool> given = functions_->give_builtin(statement, call.result);
  // To learn which document is at fault, if any.
  for (std::size_t i = 0; !given && i < (patch ? 2U : 1U); ++i) TRY(read(call.text(i)));
  // The result has brought its subtype along.
  TRY(given);
  return {};
}

Result<void> JsonFields::install_readers() {
  for (const int count : {1, 2}) {
    TRY(functions_->define("json_type", count, [this](const Call& call) -> Result<void> {
      const std::string_view json = TRY(find(call));
      if (!json.empty()) give_text(call.result, json_type_of(json));
      return {};
    }));
    TRY(functions_->define("json_array_length", count, [this](const Call& call) -> Result<void> {
      const std::string_view json = TRY(find(call));
      JsonMembers elements;
      if (walk_json(json, json.starts_with('[') ? &elements : nullptr)) {
        sqlite3_result_int64(call.result, std::ssize(elements));
      }
      return {};
    }));
  }
  TRY(functions_->define("json_valid", 1, [this](const Call& call) -> Result<void> {
    const Document* document = walked(call.text(0));
    sqlite3_result_int(call.result, document != nullptr && !document->root.empty() ? 1 : 0);
    return {};
  }));
  TRY(functions_->define("json_extract", -1, [this](const Call& call) { return extract(call); }));
  TRY(functions_->define("->>", 2, [this](const Call& call) -> Result<void> {
    return give(call.result, TRY(find(call)), false);
  }));
  TRY(functions_->define("moldau_field", 3, [this](const Call& call) -> Result<void> {
    const std::string_view json = TRY(find({.arguments = call.arguments.subspan(1)}));
    const Use use = use_in(call);
    if (json.size() > serde::kTimeMark.size() && json.back() == '0' && use.form != Form::kTime &&
        use.seen == 0)
      note_unit(call.text(2), Typed::number(json).unit);
    give_in(call.result, use, json);
    return {};
  }));
  return functions_->define("->", 2, [this](const Call& call) -> Result<void> {
    const std::string_view json = TRY(find(call));
    if (json.empty()) return {};
    give_json(call.result, json);
    sqlite3_result_subtype(call.result, kJsonSubtype);
    return {};
  });
}

Result<void> JsonFields::install() {
  const std::initializer_list<std::pair<const char*, int>> editors{
      {"json", 1},         {"json_patch", 2},    {"json_set", -1},
      {"json_insert", -1}, {"json_replace", -1}, {"json_remove", -1}};
  for (const auto& [name, count] : editors) {
    TRY(functions_->define(name, count, std::bind_front(&JsonFields::edit, this, name)));
  }
  TRY(install_readers());
  return install_json_tables(*functions_, *this);
}

}  // namespace moldau::sql::internal
