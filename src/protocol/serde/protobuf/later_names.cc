#include "serde/protobuf/later_names.h"

#include <string>

#include <fmt/core.h>

namespace moldau::serde::protobuf {
namespace {

// Equal for two fields whose values look alike as JSON.
std::string json_form_of(const pb::FieldDescriptor& field) {
  if (field.is_map()) return "map of " + json_form_of(*field.message_type()->map_value());
  const std::string label = field.is_repeated() ? "repeated " : "";
  if (field.message_type() != nullptr) return label + field.message_type()->name();
  if (field.enum_type() != nullptr) return label + field.enum_type()->name();
  return label +
         (field.cpp_type() <= pb::FieldDescriptor::CPPTYPE_UINT64 ? "integer" : field.type_name());
}

}  // namespace

const std::vector<LaterNames::Member>& LaterNames::members_of(const pb::Descriptor& written) {
  const auto [entry, is_new] = members_.try_emplace(&written);
  std::vector<Member>& members = entry->second;
  if (!is_new) return members;
  const pb::Descriptor* latest = latest_->FindMessageTypeByName(written.full_name());
  if (latest == nullptr) {
    reading_->warn_of_unread(fmt::format("It has no message {}.", written.full_name()));
    latest = &written;
  }
  for (int i = 0; i < latest->field_count(); ++i) {
    const pb::FieldDescriptor* field = latest->field(i);
    const pb::FieldDescriptor* old = written.FindFieldByNumber(field->number());
    const pb::FieldDescriptor* namesake = written.FindFieldByName(field->name());
    if (namesake != nullptr && namesake != old) {
      reading_->warn(fmt::format("the field {} had the number {}, and has {} in the latest schema",
                                 field->name(), namesake->number(), field->number()));
      if (old == nullptr && latest->FindFieldByNumber(namesake->number()) == nullptr)
        old = namesake;
    }
    if (old != nullptr && json_form_of(*old) != json_form_of(*field)) {
      reading_->warn_of_unread(fmt::format("{}: It was {}, and is {}.", field->name(),
                                           json_form_of(*old), json_form_of(*field)));
    }
    // Without presence, the writer has left out a zero.
    const bool was_zero = old != nullptr && !old->has_presence();
    members.push_back({.name = field->name(), .written = old, .unset = was_zero ? old : field});
  }
  for (int i = 0; i < written.field_count(); ++i) {
    const pb::FieldDescriptor* old = written.field(i);
    if (latest->FindFieldByName(old->name()) != nullptr) continue;
    if (latest->FindFieldByNumber(old->number()) && !reading_->names.contains(old->name()))
      continue;
    reading_->warn_if_named(old->name());
    members.push_back({.name = old->name(), .written = old, .unset = old});
  }
  return members;
}

std::string_view LaterNames::name_of(const pb::EnumValueDescriptor& written) {
  const auto [entry, is_new] = symbols_.try_emplace(&written, written.name());
  if (!is_new) return entry->second;
  const pb::EnumDescriptor* type = latest_->FindEnumTypeByName(written.type()->full_name());
  const auto* latest = type != nullptr ? type->FindValueByNumber(written.number()) : nullptr;
  if (latest == nullptr || latest->name() == written.name()) return entry->second;
  if (reading_->texts.contains(written.name())) {
    reading_->warn(fmt::format("the latest schema has renamed {} to {}, which decode() gives",
                               written.name(), latest->name()));
  }
  return entry->second = latest->name();
}

void LaterNames::warn_of_unknown(const Member& member) {
  reading_->warn(
      fmt::format("a record has the field {}, which its own schema lacks; decode() leaves it out",
                  member.name));
}

}  // namespace moldau::serde::protobuf
