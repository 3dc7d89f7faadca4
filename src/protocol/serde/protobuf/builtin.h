// The imports that clients do not register: google/protobuf/*, google/type/* and confluent/*.
#pragma once

#include <cstdint>
#include <google/protobuf/descriptor.h>

namespace moldau::serde::protobuf {

namespace pb = google::protobuf;

// Built at the first call, and immutable from then on. That call also silences libprotobuf's log.
[[nodiscard]] const pb::DescriptorPool& builtin_pool();

// Messages that JSON shows as something other than an object of their fields.
enum class Shape : std::uint8_t {
  kObject,
  kTimestamp,
  kDuration,
  kDecimal,
  kOnlyField,  // the wrappers, Struct and ListValue
  kValue,
};

[[nodiscard]] Shape shape_of(const pb::Descriptor& type);

}  // namespace moldau::serde::protobuf
