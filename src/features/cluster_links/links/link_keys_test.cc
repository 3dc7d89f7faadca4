#include "links/link_keys.h"

#include <gtest/gtest.h>

#include "base/base64.h"

namespace moldau::links {
namespace {

constexpr std::string_view kTestNonce = "twelve bytes";

LinkKeys keys_of(std::string_view letters) {
  std::string file = "# keys\r\n\r\n";
  for (const char letter : letters) file += base::to_base64(std::string(32, letter)) + "\r\n";
  return LinkKeys::parse(file).value();
}

LinkSpec link_with_credentials() {
  return {.name = "west",
          .settings = {{"id", "1"},
                       {"source", "a:1"},
                       {"tls", "true"},
                       {"sasl.password", "open\nsesame"},
                       {"tls.key.password", ""},
                       {"tls.identity", std::string(32'767, 'k')}}};
}

TEST(LinkKeys, HideCredentialsInValuesThatCanBeStored) {
  const LinkSpec stored = keys_of("a").encrypted(link_with_credentials(), kTestNonce);
  for (const auto& [key, value] : stored.settings) {
    EXPECT_FALSE(value.contains("sesame") || value.contains("kkkkkk")) << key;
    EXPECT_LE(value.size(), 32'767U) << key;
  }
  EXPECT_EQ(key_id_of(stored), keys_of("ab").current_id());
  EXPECT_TRUE(keys_of("ba").decrypted(stored) == link_with_credentials());
  EXPECT_TRUE(keys_of("b").decrypted(stored).error().contains("lacks the key"));
}

// The text was made with Node.js, from the description in docs/formats.md.
TEST(LinkKeys, ReadTheStoredFormat) {
  const LinkSpec stored{.name = "west",
                        .settings = {{"id", "1"},
                                     {"source", "a:1"},
                                     {"sasl.password", "[encrypted]"},
                                     {"encrypted", "1;0a7cf142"},
                                     {"encrypted.0",
                                      "dHdlbHZlIGJ5dGVzF33UdWo4qk89qeX9RjCeb/kp"
                                      "ZusxQF8K25izgu2ABH24AzIhAzpO"}}};
  EXPECT_EQ(keys_of("a").decrypted(stored).value().settings.at("sasl.password"), "sesame");
}

TEST(LinkKeys, GiveNothingToALinkThatWasChanged) {
  const LinkKeys keys = keys_of("a");
  const LinkSpec stored = keys.encrypted(link_with_credentials(), kTestNonce);
  for (const char* key : {"id", "source", "tls", "tls.any.host", "encrypted.0", "encrypted.1"}) {
    LinkSpec changed = stored;
    changed.settings[key] = "true" + changed.settings[key];
    EXPECT_FALSE(keys.decrypted(changed).has_value()) << key;
  }
  LinkSpec added = stored;
  added.settings["tls.trust"] = "another authority";
  EXPECT_TRUE(keys.decrypted(added) == link_with_credentials());
}

}  // namespace
}  // namespace moldau::links
