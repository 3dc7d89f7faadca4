// Results of OpenSSL's SIPHASH with 16 bytes for the key 00 01 .. 0f and the inputs 00 01 ..
#include "base/sip_hash.h"

#include <array>
#include <string>

#include <gtest/gtest.h>

#include "base/endian.h"

namespace moldau::base {
namespace {

constexpr SipKey kKey{.low = 0x0706050403020100ULL, .high = 0x0F0E0D0C0B0A0908ULL};

std::string hash_of_first(std::size_t size) {
  std::array<std::byte, 64> input{};
  for (std::size_t i = 0; i < input.size(); ++i) input[i] = static_cast<std::byte>(i);
  const Hash128 hash = sip_hash(kKey, Bytes(input).first(size));
  EXPECT_EQ(sip_hash_low(kKey, Bytes(input).first(size)), hash.low);
  std::array<std::byte, 16> bytes{};
  store_be(bytes.data(), std::byteswap(hash.low));
  store_be(bytes.data() + 8, std::byteswap(hash.high));
  return to_hex(bytes);
}

TEST(SipHash, AgreesWithOpenSsl) {
  EXPECT_EQ(hash_of_first(0), "a3817f04ba25a8e66df67214c7550293");
  EXPECT_EQ(hash_of_first(1), "da87c1d86b99af44347659119b22fc45");
  EXPECT_EQ(hash_of_first(7), "a1f1ebbed8dbc153c0b84aa61ff08239");
  EXPECT_EQ(hash_of_first(8), "3b62a9ba6258f5610f83e264f31497b4");
  EXPECT_EQ(hash_of_first(15), "5493e99933b0a8117e08ec0f97cfc3d9");
  EXPECT_EQ(hash_of_first(63), "5150d1772f50834a503e069a973fbd7c");
}

TEST(SipHash, DependsOnTheSecret) {
  const Bytes text = as_bytes("orders");
  EXPECT_NE(sip_hash(kKey, text), sip_hash({.low = kKey.low + 1, .high = kKey.high}, text));
}

}  // namespace
}  // namespace moldau::base
