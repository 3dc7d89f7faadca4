#include "serde/framing.h"

#include <gtest/gtest.h>

namespace moldau::serde {
namespace {

TEST(Framing, AnIdStandsBeforeThePayload) {
  const std::string bytes = frame(258, "abc");
  EXPECT_EQ(bytes, std::string("\0\0\0\1\2abc", 8));
  const auto framed = unframe(base::as_bytes(bytes), std::nullopt);
  ASSERT_TRUE(framed);
  EXPECT_EQ(describe(framed->schema), "id 258");
  EXPECT_EQ(base::as_text(framed->payload), "abc");
  EXPECT_TRUE(unframe(base::as_bytes(bytes).first(5), std::nullopt));
  EXPECT_FALSE(unframe(base::as_bytes(bytes).first(4), std::nullopt));
  EXPECT_FALSE(unframe(base::as_bytes("{\"a\":1}"), std::nullopt));
}

TEST(Framing, AHeaderHasAGuidOrAnIdAndThenTheIndexes) {
  const std::string header =
      "\1"
      "0123456789abcdef"
      "\2\4";
  const auto framed = unframe(base::as_bytes("abc"), base::as_bytes(header));
  ASSERT_TRUE(framed);
  EXPECT_EQ(describe(framed->schema), "GUID 30313233-3435-3637-3839-616263646566");
  std::string scratch;
  EXPECT_EQ(base::as_text(payload_of(*framed, scratch)), "\2\4abc");
  EXPECT_FALSE(unframe(base::as_bytes("abc"), base::as_bytes(header).first(16)));

  const std::string with_id = frame(7, "");
  const auto by_id = unframe(base::as_bytes("abc"), base::as_bytes(with_id));
  ASSERT_TRUE(by_id);
  EXPECT_EQ(describe(by_id->schema), "id 7");
  EXPECT_EQ(base::as_text(payload_of(*by_id, scratch)), "abc");
}

TEST(Framing, AGuidIsReadAsItIsWritten) {
  const base::Uuid guid{.msb = 1, .lsb = 0xff00'0000'0000'00ab};
  EXPECT_EQ(guid_text(guid), "00000000-0000-0001-ff00-0000000000ab");
  EXPECT_TRUE(parse_guid("00000000-0000-0001-FF00-0000000000AB") == guid);
  EXPECT_FALSE(parse_guid("00000000-0000-0001-ff00-0000000000a"));
  EXPECT_FALSE(parse_guid("00000000-0000-0001-ff00-0000000000ag"));
  EXPECT_FALSE(parse_guid("00000000-0000-0001-ff0000000000000ab"));
}

}  // namespace
}  // namespace moldau::serde
