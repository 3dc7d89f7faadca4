// Feeds arbitrary text to the reader of eras, alone and behind a valid beginning.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/assert.h"
#include "config/era.h"

using namespace moldau;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(data, data + size);
  const std::string id = base::Uuid().to_string();
  std::string numbers = "1;";
  numbers.append(id).append(";").append(id).append(";").append(text).append(";").append(id);
  for (const std::string& one : {text, numbers + ";owner"}) {
    const auto era = config::Era::parse(one);
    if (era) ASSERT(era->step >= 0 && config::Era::parse(era->to_string()) == era);
  }
  return 0;
}
