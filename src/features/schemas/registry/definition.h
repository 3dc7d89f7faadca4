// What makes a schema the same as another, so that both get one id. Values; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/uuid.h"

namespace moldau::registry {

struct Reference {
  std::string name;
  std::string subject;
  std::int32_t version = 0;

  friend auto operator<=>(const Reference&, const Reference&) = default;
};

struct Definition {
  std::string type = "AVRO";  // Another registry may have stored one that we cannot parse.
  std::string text;
  std::vector<Reference> references;
  // JSON objects in the form of contract_text(), or empty.
  std::string metadata;
  std::string rule_set;

  [[nodiscard]] std::size_t bytes() const;

  friend bool operator==(const Definition&, const Definition&) = default;
};

// The MD5 of the parts, as Confluent's registry derives it for a record that stores none.
[[nodiscard]] base::Uuid guid_of(const Definition& definition);
// Of the 16 bytes of an MD5.
[[nodiscard]] base::Uuid guid_of_digest(std::string_view digest);

}  // namespace moldau::registry
