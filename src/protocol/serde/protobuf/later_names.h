// Maps the fields and enum values of an older Protobuf schema, by their numbers, to their names in
// the latest schema, and finds the fields that the latest adds. A value keeps the writer's type,
// since a narrower type would truncate it. One thread at a time.
#pragma once

#include <google/protobuf/descriptor.h>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "serde/reading.h"
#include "serde/renamings.h"

namespace moldau::serde::protobuf {

namespace pb = google::protobuf;

// Returns the name of the field or enum value with this number in `type`. Returns null if there is
// no such number, or if the pool lacks the type.
[[nodiscard]] const std::string* name_of_number(const pb::DescriptorPool& pool,
                                                const std::string& type, int number);
void add_renamed(const pb::FileDescriptor& written, const pb::DescriptorPool& latest,
                 Numbers& renamed);

class LaterNames {
 public:
  struct Member {
    std::string_view name;
    // The writer's field; null if only the latest schema has it.
    const pb::FieldDescriptor* written = nullptr;
    // The field whose empty value is shown if the record lacks it.
    const pb::FieldDescriptor* unset = nullptr;
  };

  LaterNames(const pb::DescriptorPool& latest, Reading& reading, Numbers reused)
      : latest_(&latest), reading_(&reading), reused_(std::move(reused)) {}

  [[nodiscard]] const std::vector<Member>& members_of(const pb::Descriptor& written);
  [[nodiscard]] std::string_view name_of(const pb::EnumValueDescriptor& written);
  // Warns that a record has this new field although its own schema does not.
  void warn_of_unknown(const Member& member);

 private:
  // Returns the writer's field that corresponds to `field` of the latest schema, or null if the
  // field is new.
  [[nodiscard]] const pb::FieldDescriptor* written_as(const pb::FieldDescriptor& field,
                                                      const pb::Descriptor& written);

  const pb::DescriptorPool* latest_;
  Reading* reading_;
  Numbers reused_;
  std::map<const pb::Descriptor*, std::vector<Member>> members_;
  std::map<const pb::EnumValueDescriptor*, std::string_view> symbols_;
};

}  // namespace moldau::serde::protobuf
