// The functions that read JSON, in place of SQLite's. Those build a tree of each document, compare
// names as they are spelled, and differ from version to version. These walk over the text, go by
// its meaning, and count for each path whether some document has it.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sql/internal/edited_paths.h"
#include "sql/internal/functions.h"
#include "sql/internal/json_walk.h"
#include "sql/internal/typed.h"

namespace moldau::sql::internal {

inline constexpr std::string_view kMalformedJson = "malformed JSON";
// Of the paths that a query remembers. Others are parsed for each record.
inline constexpr std::size_t kFieldsMax = 2000;

// So many of the first documents that lack a field are searched for another spelling of it.
inline constexpr std::uint64_t kSpellingDocumentsMax = 100;

class JsonFields {
 public:
  struct Document {
    std::string bytes;
    std::string_view root;  // within them; empty for a value that is
    JsonMembers members;
    std::uint64_t sample = 0;  // of the bytes
  };

  // A field counts as missing once so many documents have lacked it, and none has had it.
  JsonFields(Functions& functions, std::uint64_t sought_after)
      : functions_(&functions), forms_(functions), sought_after_(sought_after) {}

  [[nodiscard]] Result<void> install();

  // Valid until the next call.
  [[nodiscard]] Result<const Document*> read(std::string_view bytes);
  // The JSON at the path; empty if there is none.
  [[nodiscard]] Result<std::string_view> find(const Document& document, std::string_view path);
  // A string as its text, a number as such, an object or an array as JSON.
  [[nodiscard]] Result<void> give(sqlite3_context* result, std::string_view json, bool typed);
  // With all its digits and its type, for a rewritten query.
  void give_in(sqlite3_context* result, Use use, std::string_view json);

  // Some document has to have this path, also if a function only edits it.
  void expect(std::string_view path);
  // The query edits this path (edited_paths.h). Unless it may add the field, that is expected too.
  void expect_edit(std::string_view path, EditedPaths::Edit edit);
  // The same for the members of a text that json_patch() merges into the object at `parent`.
  void expect_patch(std::string_view patch, const std::string& parent, int depth = 0);
  // The query asks whether this expected path is NULL, or gives it a default.
  void allow_missing(std::string_view path);
  // At the end of a query: rejects a path that the documents had only in another spelling.
  void reject_misspelt();
  // Warns of each expected path that enough documents have lacked. With `last`, one is enough.
  void warn_of_missing(bool last);

 private:
  struct Field {
    std::optional<JsonPath> path;
    std::uint64_t documents = 0;                     // that have lacked it
    bool expected = false;                           // until a document has it
    serde::CountOf unit = serde::CountOf::kNothing;  // of its last counted time
    bool may_be_missing = false;
    std::string other_spelling;  // in a document that has lacked it
  };

  // Each record looks its paths up, and they are too short to be worth a call of memcmp.
  struct ByShortText {
    using is_transparent = void;
    bool operator()(std::string_view a, std::string_view b) const {
      if (a.size() != b.size()) return a.size() < b.size();
      const auto [x, y] = std::mismatch(a.begin(), a.end(), b.begin());
      return x != a.end() && *x < *y;
    }
  };

  // Null if they are no JSON.
  [[nodiscard]] const Document* walked(std::string_view bytes);
  [[nodiscard]] Result<std::string_view> find(const Call& call);
  // Valid until the next call.
  [[nodiscard]] std::string_view text_of_string(std::string_view json);
  void note_unit(std::string_view path, serde::CountOf unit);
  void give_json(sqlite3_context* result, std::string_view json);
  [[nodiscard]] Result<void> give_number(sqlite3_context* result, std::string_view json);
  [[nodiscard]] Result<void> extract(const Call& call);
  void check_edited_paths(std::string_view name, const Call& call);
  [[nodiscard]] bool set_members(const Call& call);
  [[nodiscard]] Result<void> edit(std::string_view name, const Call& call);
  [[nodiscard]] Result<void> bind_document(sqlite3_stmt* statement, int at, std::string_view bytes);
  [[nodiscard]] Result<void> install_readers();

  Functions* functions_;
  Forms forms_;
  std::uint64_t sought_after_;
  // A row mostly takes several fields from each of a few documents.
  std::array<Document, 4> documents_;
  std::size_t next_ = 0;
  std::map<std::string, Field, ByShortText> fields_;
  EditedPaths edited_paths_;
  std::vector<std::string> removed_by_patches_;
  bool may_miss_ = false;
  std::string scratch_;
  std::string expression_;
  // Of set_members(), kept for their memory.
  std::string edited_;
  JsonMembers members_;
};

// The path of a member of the object at `parent`.
[[nodiscard]] std::string path_of_member(std::string_view parent, std::string_view name);

// As json_type() names it.
[[nodiscard]] const char* json_type_of(std::string_view json);

// json_each and json_tree.
[[nodiscard]] Result<void> install_json_tables(Functions& functions, JsonFields& fields);
// The plan of a pass over one of them that has no document.
inline constexpr std::string_view kNoDocumentPlan = "no document";
[[nodiscard]] Error no_document_error();

}  // namespace moldau::sql::internal
