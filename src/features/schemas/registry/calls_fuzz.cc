// Each line is a record ("KEY\tVALUE", or a key alone) or a call ("METHOD TARGET\tBODY"). The
// records of a call must be ones that the state understands.
#include <cstddef>
#include <cstdint>

#include "base/assert.h"
#include "base/bytes.h"
#include "registry/bundle.h"
#include "registry/respond.h"

using namespace moldau;

namespace {

void make_call(registry::State& state, std::string_view head, std::string_view body) {
  const std::size_t space = std::min(head.find(' '), head.size());
  const auto call =
      registry::Call::parse(head.substr(0, space), head.substr(std::min(space + 1, head.size())));
  if (!call) return static_cast<void>(registry::message_of(call.error().response()));
  const registry::Outcome outcome = registry::respond(state, *call, body, {});
  ASSERT(outcome.records.empty() || (call->changes() && outcome.response.status == 200));
  if (call->route == registry::Route::kBundle) {
    static_cast<void>(registry::parse_bundle(outcome.response.body));
    static_cast<void>(registry::parse_bundle(body));
  }
  state.remember(outcome.learned);
  const std::int32_t highest = state.ids().highest;
  for (const registry::Record& record : outcome.records) {
    ASSERT(registry::Key::parse(record.key).has_value());
    state.replay(record.key, record.value);
  }
  ASSERT(state.ids().highest >= highest);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string_view text = base::as_text(std::as_bytes(std::span(data, size)));
  registry::State state;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const std::string_view head = line.substr(0, line.find('\t'));
    std::optional<std::string_view> rest;
    if (head.size() < line.size()) rest = line.substr(head.size() + 1);
    if (head.starts_with('{')) {
      state.replay(head, rest);
    } else {
      make_call(state, head, rest.value_or(""));
    }
  }
  ASSERT(state.bytes() < SIZE_MAX / 2);
  return 0;
}
