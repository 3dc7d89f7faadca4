"""Writes what spans messages: api_key.h, the table of all messages, and MetadataRecord."""

from generator.model import Message


def kind_constant(kind: str) -> str:
    return "MessageKind::k" + "".join(part.capitalize() for part in kind.split("_"))


def requests(messages: list[Message]) -> list[Message]:
    return sorted((m for m in messages if m.kind == "request"), key=lambda m: m.key)


def api_key_header(messages: list[Message]) -> str:
    lines = [
        "// The numbers of Kafka's requests (frozen: they are on the wire).",
        "// Generated from the schemas. Any loop.", "#pragma once", "",
        "#include <cstdint>", "#include <string_view>", "",
        "namespace moldau::wire {", "", "enum class ApiKey : std::int16_t {",
    ]
    lines += [f"  k{m.api} = {m.key}," for m in requests(messages)]
    lines += [
        "};", "",
        '// Kafka\'s spelling, for example "ApiVersions"; "UNKNOWN" for a number without messages.',
        "[[nodiscard]] std::string_view name(ApiKey key);",
        "", "}  // namespace moldau::wire", "",
    ]
    return "\n".join(lines)


def flexible_of(message: Message) -> str:
    return "kNeverFlexible" if message.flexible is None else str(message.flexible)


def is_own(message: Message) -> bool:
    """Moldau's own messages, which are listed apart from Kafka's."""
    return message.own


def registry_source(messages: list[Message]) -> str:
    """Names the messages only: their codecs are instantiated where their structs are."""
    lines = [
        "// Generated from the schemas.", '#include "wire/registry.h"', "", "#include <array>", "",
        '#include "wire/internal/message_codec.h"', "", "namespace moldau::wire {", "",
    ]
    lines += [f"struct {m.name};" for m in messages]
    lines += ["", "namespace {", "", "using namespace internal;", "",
              "constexpr auto kMessages = std::to_array<MessageInfo>({"]
    for m in sorted(messages, key=is_own):
        key = -1 if m.key is None else m.key
        lines.append(f'    {{"{m.name}", {kind_constant(m.kind)}, {key}, {m.versions[0]},'
                     f" {m.versions[1]}, {m.last_stable}, {flexible_of(m)},"
                     f" &reread<{m.name}>}},")
    lines += ["});", "", "constexpr auto kApis = std::to_array<ApiInfo>({"]
    for m in requests(messages):
        on = ", ".join(str(name in m.listeners).lower() for name in ("broker", "controller"))
        lines.append(f'    {{ApiKey::k{m.api}, "{m.api}", {m.versions[0]}, {m.versions[1]},'
                     f" {m.last_stable}, {flexible_of(m)}, {on}, {str(m.forwardable).lower()}}},")
    kafkas = [m for m in messages if not is_own(m)]
    lines += ["});", "", "}  // namespace", "",
              "std::span<const MessageInfo> all_messages() { return kMessages; }",
              "std::span<const ApiInfo> all_apis() { return kApis; }",
              "std::span<const MessageInfo> messages() {",
              f"  return all_messages().first({len(kafkas)});", "}",
              "std::span<const ApiInfo> apis() {",
              f"  return all_apis().first({len(requests(kafkas))});", "}", "",
              "}  // namespace moldau::wire", ""]
    return "\n".join(lines)


def metadata_records(messages: list[Message]) -> list[Message]:
    return sorted((m for m in messages if m.kind == "metadata"), key=lambda m: m.key)


def metadata_header(messages: list[Message]) -> str:
    members = metadata_records(messages)
    lines = [
        "// MetadataRecord is any record of the metadata log, told apart by record type.",
        "// Generated from the schemas. A plain value; any loop.", "#pragma once", "",
        "#include <cstdint>", "#include <expected>", "#include <variant>", "",
        '#include "wire/message.h"',
    ]
    lines += [f'#include "wire/{m.stem}.h"' for m in members]
    alternatives = ",\n    ".join(m.name for m in members)
    lines += [
        "", "namespace moldau::wire {", "",
        f"using AnyMetadataRecord = std::variant<\n    {alternatives}>;", "",
        "// A class, so that copies and moves of so many alternatives are compiled once.",
        "struct MetadataRecord : AnyMetadataRecord {",
        "  using AnyMetadataRecord::variant;",
        "  MetadataRecord();", "  MetadataRecord(const MetadataRecord&);",
        "  MetadataRecord(MetadataRecord&&) noexcept;",
        "  MetadataRecord& operator=(const MetadataRecord&);",
        "  MetadataRecord& operator=(MetadataRecord&&) noexcept;",
        "  ~MetadataRecord();", "  bool operator==(const MetadataRecord&) const;", "};", "",
        "[[nodiscard]] std::int16_t record_type(const MetadataRecord& record);",
        "void encode(const MetadataRecord& record, std::int16_t version, Writer& out);",
        "[[nodiscard]] std::expected<void, WireError> decode(MetadataRecord& record,",
        "                                                    std::int16_t type,",
        "                                                    std::int16_t version, Reader& in);",
        "void print(const MetadataRecord& record, std::int16_t version, Printer& out);",
        "", "}  // namespace moldau::wire", "",
    ]
    return "\n".join(lines)


def metadata_source(messages: list[Message]) -> str:
    lines = [
        "// Generated from the schemas.", '#include "wire/metadata_record.h"', "",
        '#include "wire/reader.h"', '#include "wire/writer.h"', "", "namespace moldau::wire {", "",
        "MetadataRecord::MetadataRecord() = default;",
        "MetadataRecord::MetadataRecord(const MetadataRecord&) = default;",
        "MetadataRecord::MetadataRecord(MetadataRecord&&) noexcept = default;",
        "MetadataRecord& MetadataRecord::operator=(const MetadataRecord&) = default;",
        "MetadataRecord& MetadataRecord::operator=(MetadataRecord&&) noexcept = default;",
        "MetadataRecord::~MetadataRecord() = default;",
        "bool MetadataRecord::operator==(const MetadataRecord& other) const {",
        "  const AnyMetadataRecord& mine = *this;", "  const AnyMetadataRecord& theirs = other;",
        "  return mine == theirs;", "}", "",
        "std::int16_t record_type(const MetadataRecord& record) {",
        "  return std::visit([](const auto& each) { return each.kRecordType; }, record);", "}",
        "void encode(const MetadataRecord& record, std::int16_t version, Writer& out) {",
        "  std::visit([&](const auto& each) { encode(each, version, out); }, record);", "}",
        "std::expected<void, WireError> decode(MetadataRecord& record, std::int16_t type,",
        "                                      std::int16_t version, Reader& in) {",
        "  switch (type) {",
    ]
    for m in metadata_records(messages):
        lines += [f"    case {m.key}:",
                  f"      return decode(record.emplace<{m.name}>(), version, in);"]
    lines += [
        "    default:", "      in.fail(WireError::kUnknownKey);",
        "      return in.status();", "  }", "}",
        "void print(const MetadataRecord& record, std::int16_t version, Printer& out) {",
        "  std::visit([&](const auto& each) { print(each, version, out); }, record);", "}",
        "", "}  // namespace moldau::wire", "",
    ]
    return "\n".join(lines)


def files(messages: list[Message]) -> dict[str, str]:
    return {
        "api_key.h": api_key_header(messages),
        "registry_table.cc": registry_source(messages),
        "metadata_record.h": metadata_header(messages),
        "metadata_record.cc": metadata_source(messages),
    }
