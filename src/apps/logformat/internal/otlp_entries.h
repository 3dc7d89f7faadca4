// What the two encodings of OTLP are read into, and how entries are made of that.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "logformat/otlp.h"

namespace moldau::logformat::internal {

template <class T>
using OtlpResult = std::expected<T, BodyProblem>;

// `what` is a clause.
[[nodiscard]] std::unexpected<BodyProblem> malformed_otlp(const std::string& what);
[[nodiscard]] OtlpResult<void> check_otlp_depth(std::size_t depth);

// An AnyValue: a string as it is, anything else as JSON.
struct OtlpValue {
  std::string text = "null";
  bool is_string = false;

  [[nodiscard]] static OtlpValue of_double(double number);
  void append_json(std::string& out) const;
};

// Builds the JSON of an array or a map.
class OtlpContainer {
 public:
  explicit OtlpContainer(bool is_map) : json_(is_map ? "{" : "[") {}
  // An array ignores the key.
  void add(std::string_view key, const OtlpValue& value);
  [[nodiscard]] OtlpValue finish();

 private:
  std::string json_;
};

class OtlpAttributes {
 public:
  using Map = std::map<std::string, OtlpValue, std::less<>>;
  [[nodiscard]] OtlpResult<void> set(std::string_view key, OtlpValue value);
  [[nodiscard]] const Map& all() const { return values_; }

 private:
  Map values_;
};

struct OtlpScope {
  std::string name;
  std::string version;
  OtlpAttributes attributes;
};

struct OtlpRecord {
  std::uint64_t time_ns = 0;
  std::uint64_t observed_ns = 0;
  std::uint64_t severity = 0;
  std::string severity_text;
  OtlpValue body;
  OtlpAttributes attributes;
  std::string trace_id;  // hexadecimal
  std::string span_id;
  std::string event_name;
};

class OtlpEntries {
 public:
  explicit OtlpEntries(const OtlpRequest& request) : request_(&request) {}

  [[nodiscard]] OtlpResult<void> add(const OtlpAttributes& resource, const OtlpScope& scope,
                                     const OtlpRecord& record);
  [[nodiscard]] std::vector<OtlpEntry> take() { return std::move(entries_); }

 private:
  const OtlpRequest* request_;
  std::vector<OtlpEntry> entries_;
  std::size_t bytes_ = 0;
};

[[nodiscard]] OtlpResult<void> read_otlp_protobuf(std::string_view body, OtlpEntries& entries);
[[nodiscard]] OtlpResult<void> read_otlp_json(std::string_view body, OtlpEntries& entries);

}  // namespace moldau::logformat::internal
