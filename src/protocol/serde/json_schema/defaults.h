// Fills an older record with the defaults of the latest JSON Schema, for the properties that the
// record's own schema lacked or that have become required. JSON Schema has no aliases. Defaults
// also prints Kafka Connect's times and decimals for an SQL query. One thread at a time.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "serde/json_schema/model.h"
#include "serde/reading.h"

namespace moldau::serde::json_schema {

// The work budget for analysing one pair of schemas. It also bounds the memory of the results.
inline constexpr Steps kDefaultsStepsMax = 1'000'000;
// The size limit of one record with its defaults filled in.
inline constexpr std::size_t kFilledBytesMax = std::size_t{64} << 20;

class Defaults {
 public:
  Defaults(const Node& written, const Node& latest, Reading& reading);

  void append(std::string& out, const json::Value& record) { put(out, record, root_, ""); }
  // Fails for a number that is clearly in another unit than its Kafka Connect time.
  [[nodiscard]] Result<void> check_time_units(const json::Value& record) {
    return check_time_units(record, root_);
  }

 private:
  // Maps each schema node to whether it applies to every value, and not only as one of several
  // choices.
  using Nodes = std::map<const Node*, bool>;

  // A position in a record at which values can occur. open() fills it in when the first value does.
  struct Place {
    const std::pair<Nodes, Nodes>* nodes = nullptr;  // the writer's schema nodes, and the latest's
    bool is_open = false;
    // The defaults of the properties that are new or required in the latest schema. An entry is
    // null where the default depends on a choice such as oneOf.
    std::map<std::string_view, const json::Value*> defaults;
    std::map<std::string_view, Place*> properties;
    Place* others = nullptr;
    Place* items = nullptr;
    std::optional<avro::ConnectType> connect_type;  // set once a query has named the field
  };

  Place* place_of(Nodes written, Nodes latest);
  [[nodiscard]] Nodes with_parts(const Nodes& nodes);
  void open(Place& place);
  void add_default(Place& place, std::string_view name, const Nodes& nodes);
  [[nodiscard]] avro::ConnectType connect_type_of(const Nodes& nodes);
  [[nodiscard]] Result<void> check_time_units(const json::Value& value, Place* place);
  // Appends `value` to `out` as JSON, with the defaults filled in. `field` is the nearest declared
  // property around the value.
  void put(std::string& out, const json::Value& value, Place* place, std::string_view field);
  // Appends the value as a Kafka Connect time or decimal. Returns false if it has appended nothing.
  [[nodiscard]] bool put_connect_value(std::string& out, const json::Value& value, Place* place,
                                       std::string_view field);

  Reading* reading_;
  Steps steps_ = kDefaultsStepsMax;
  std::map<std::pair<Nodes, Nodes>, Place> places_;
  Place* root_;
};

}  // namespace moldau::serde::json_schema
