#include "objects/store.h"

#include <algorithm>
#include <utility>

#include "security/sasl_text.h"

namespace moldau::objects {
namespace {

// S3 takes 1,024 bytes with the prefix, and file systems 255 for a name.
constexpr std::size_t kKeyBytesMax = 700;
constexpr std::size_t kNameBytesMax = 255;

class HeldSource final : public Source {
 public:
  explicit HeldSource(base::SharedBytes bytes) : bytes_(std::move(bytes)) {}
  [[nodiscard]] std::uint64_t size() const override { return bytes_.size(); }
  rt::Task<std::expected<base::SharedBytes, std::string>> read(std::uint64_t position,
                                                               std::size_t length) override {
    co_return bytes_.slice(position, length);
  }

 private:
  base::SharedBytes bytes_;
};

bool is_name(std::string_view name) {
  return !name.empty() && name.size() <= kNameBytesMax && name.front() != '.' &&
         std::ranges::all_of(name, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  c == '.' || c == '_' || c == '-';
         });
}

}  // namespace

std::string_view to_string(Error::Kind kind) {
  switch (kind) {
    case Error::Kind::kAbsent:
      return "absent";
    case Error::Kind::kConditionFailed:
      return "condition_failed";
    case Error::Kind::kRefused:
      return "refused";
    case Error::Kind::kFull:
      return "full";
    case Error::Kind::kUnavailable:
      return "unavailable";
    case Error::Kind::kUnknown:
      return "unknown";
    case Error::Kind::kSource:
      return "source";
    case Error::Kind::kStopped:
      return "stopped";
  }
  UNREACHABLE();
}

bool is_key(std::string_view key) {
  return key.size() <= kKeyBytesMax && std::ranges::all_of(security::split_at(key, '/'), is_name);
}

rt::Task<Result<void>> put_bytes(Store* store, std::string key, base::SharedBytes bytes,
                                 Limit limit) {
  HeldSource source(std::move(bytes));
  co_return co_await store->put(std::move(key), &source, limit);
}

}  // namespace moldau::objects
