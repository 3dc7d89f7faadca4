#include "wire/registry.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "wire/reader.h"
#include "wire/writer.h"

namespace moldau::wire {

std::expected<base::ByteChain, WireError> MessageInfo::recode(Reader& in,
                                                              std::int16_t version) const {
  Writer out;
  if (auto decoded = reread(in, version, nullptr, &out); !decoded) {
    return std::unexpected(decoded.error());
  }
  return out.finish();
}

const MessageInfo* find_message(std::string_view name) {
  const auto all = all_messages();
  const auto at = std::ranges::find(all, name, &MessageInfo::name);
  return at == all.end() ? nullptr : &*at;
}

// Asked for each record of a metadata log, of which a large cluster has hundreds of thousands.
const MessageInfo* find_message(MessageKind kind, std::int16_t key) {
  using Key = std::pair<MessageKind, std::int16_t>;
  const auto key_of = [](const MessageInfo* info) { return Key(info->kind, info->key); };
  static const std::vector<const MessageInfo*> by_key = [&] {
    std::vector<const MessageInfo*> all;
    for (const MessageInfo& info : all_messages()) all.push_back(&info);
    std::ranges::sort(all, {}, key_of);
    return all;
  }();
  const auto at = std::ranges::lower_bound(by_key, Key(kind, key), {}, key_of);
  return at == by_key.end() || key_of(*at) != Key(kind, key) ? nullptr : *at;
}

const ApiInfo* find_api(std::int16_t key) {
  const auto all = all_apis();
  const auto at = std::ranges::lower_bound(
      all, key, {}, [](const ApiInfo& info) { return static_cast<std::int16_t>(info.key); });
  if (at == all.end() || static_cast<std::int16_t>(at->key) != key) return nullptr;
  return &*at;
}

std::string_view name(ApiKey key) {
  const ApiInfo* info = find_api(key);
  return info == nullptr ? "UNKNOWN" : info->name;
}

}  // namespace moldau::wire
