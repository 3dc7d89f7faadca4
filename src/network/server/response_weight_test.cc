#include "server/response_weight.h"

#include <memory>
#include <vector>

#include <gtest/gtest.h>

namespace moldau::broker {
namespace {

class MappedZeros final : public base::Mapping {
 public:
  explicit MappedZeros(std::size_t size) : zeros_(size) {}
  [[nodiscard]] base::Bytes bytes() const override { return zeros_; }

 private:
  std::vector<std::byte> zeros_;
};

std::size_t kibibytes_weighed(std::size_t mappings, bool sends_files) {
  constexpr std::size_t kResponseBytes = std::size_t{4} << 20;
  ResponseWeight weight(sends_files);
  for (std::size_t i = 0; i < mappings; ++i) {
    auto zeros = std::make_unique<MappedZeros>(kResponseBytes / mappings);
    weight.add(base::ByteChain(base::SharedBytes::of_mapping(std::move(zeros))));
  }
  return weight.bytes() >> 10;
}

TEST(ResponseWeight, OnlyLargeMappingsThatGoToASocketCountLess) {
  EXPECT_EQ(kibibytes_weighed(4, true), 736U);
  EXPECT_EQ(kibibytes_weighed(64, true), 4096U);
  EXPECT_EQ(kibibytes_weighed(4, false), 4096U);
}

}  // namespace
}  // namespace moldau::broker
