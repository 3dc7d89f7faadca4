// The first line is a value of ssl.principal.mapping.rules, and the rest a subject.
#include <cstdint>
#include <string_view>

#include "base/assert.h"
#include "security/principal_rules.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using moldau::security::kSubjectBytesMax;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::string_view first = input.substr(0, input.find('\n'));
  const auto rules = moldau::security::PrincipalRules::parse(first.substr(0, 512));
  if (!rules) return 0;
  const auto name = rules->name_of(input.substr(first.size() + (first.size() < size ? 1 : 0), 512));
  ASSERT(!name || (!name->empty() && name->size() <= kSubjectBytesMax));
  return 0;
}
