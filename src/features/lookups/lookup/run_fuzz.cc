// A run's file may hold anything: decoding it and searching what was decoded must be safe.
#include <cstddef>
#include <cstdint>
#include <vector>

#include "lookup/internal/run_format.h"

namespace {

using namespace moldau;
using namespace moldau::lookup::internal;

// Chance does not find checksums, so the input also changes a whole run.
std::vector<std::byte> changed_run(base::Bytes input) {
  RunBuilder builder({}, {.from = base::Offset(0), .upto = base::Offset(1000)}, input.size());
  for (std::size_t i = 0; i < input.size(); ++i) {
    builder.add(KeyEntry(i << 8, base::Offset(1), base::Timestamp(1), std::nullopt));
  }
  builder.finish();
  const base::SharedBytes whole = builder.take_bytes();
  std::vector<std::byte> file(whole.span().begin(), whole.span().end());
  if (input.size() >= 2) {
    file[file.size() - 1 - std::to_integer<std::size_t>(input[0]) % file.size()] ^= input[1];
  }
  return file;
}

void read_run(base::Bytes file) {
  std::vector<KeyEntry> entries;
  static_cast<void>(decode_blocks(file, 0, entries));
  const auto size = summary_bytes(file, file.size());
  if (!size) return;
  const auto summary = decode_summary(file.last(*size));
  if (!summary) return;
  const Probe probe{.hash = file.size() << 3, .below = base::Offset(500)};
  static_cast<void>(summary->may_have(probe.hash));
  const auto block = summary->next_block(probe, 0);
  if (!block) return;
  const auto bytes = file.subspan(*block * kBlockBytes, summary->bytes_of_blocks(*block, 1));
  static_cast<void>(decode_blocks(bytes, *block, entries));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const base::Bytes input = std::as_bytes(std::span(data, size));
  read_run(input);
  read_run(changed_run(input));
  return 0;
}
