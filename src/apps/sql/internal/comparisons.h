// The doubts about values that a query compares, orders or groups.
#pragma once

#include "sql/internal/origin.h"

namespace moldau::sql::internal {

enum class Relation : std::uint8_t { kEqual, kOrder };

class Comparisons {
 public:
  explicit Comparisons(Findings& findings) : findings_(&findings) {}

  void compare(const Origin& left, const Origin& right, int affinity, Relation relation);
  // Of the column timestamp with `other`.
  void compare_time(const Origin& other, bool with_text);
  void mix_units(const Origin& field, unsigned like);
  void order(const Origin& origin, unsigned any = kUnevenStrings);
  void group(const Origin& origin);
  void note_key(const Origin& origin, int affinity);

 private:
  void compare_time_text(const Origin& time, const Origin& other);
  void compare_instants(const Origin& time, const Origin& other, Relation relation);
  void compare_types(const Origin& one, const Origin& other, int affinity, bool ordered);
  void compare_bytes(const Origin& column, const Origin& other, bool ordered_as_text);
  void compare_json(const Origin& json, const Origin& other);
  void compare_field(const Origin& field, const Origin& other, bool ordered);

  Findings* findings_;
};

}  // namespace moldau::sql::internal
