// SCRAM against the example of RFC 7677, and the readers of settings and of a provider's responses.
// Tokens need signatures: tests/sasl makes them with another implementation.
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "base/base64.h"
#include "security/identity_provider.h"
#include "security/jaas.h"
#include "security/jwt.h"
#include "security/sasl_login.h"
#include "security/scram.h"

namespace moldau::security {
namespace {

TEST(ScramTest, TheClientSendsTheMessagesOfTheRfc) {
  ScramClient client(ScramMechanism::kSha256, "user", false, "rOprNGfwEbeRWgbNEkqO");
  EXPECT_EQ(client.hello(), "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
  const std::string nonce = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
  EXPECT_FALSE(client.read_challenge(nonce + ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=1"));
  EXPECT_FALSE(client.read_challenge("r=other,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"));
  const auto how = client.read_challenge(nonce + ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
  ASSERT_TRUE(how);
  EXPECT_EQ(client.proof(stretch_password(Digest::kSha256, "pencil", how->salt, how->iterations)),
            "c=biws," + nonce + ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
  EXPECT_TRUE(client.accepts("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
  EXPECT_FALSE(client.accepts("v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
}

TEST(ScramTest, AProofHoldsForOneExchangeOnly) {
  constexpr auto kMechanism = ScramMechanism::kSha512;
  ScramClient client(kMechanism, "a,b=c", false, "nonce");
  const auto hello = parse_scram_hello(client.hello());
  ASSERT_TRUE(hello);
  EXPECT_EQ(hello->user, "a,b=c");
  const ScramCredential credential = scram_credential(kMechanism, "", "salted", "salt", 4'096);
  const ScramServer server(kMechanism, *hello, credential, "first");
  ASSERT_TRUE(client.read_challenge(server.challenge()));
  EXPECT_FALSE(server.finish(client.proof("other")));
  const std::string proof = client.proof("salted");
  EXPECT_TRUE(client.accepts(server.finish(proof).value_or("")));
  EXPECT_FALSE(ScramServer(kMechanism, *hello, credential, "second").finish(proof));
}

TEST(ScramTest, AddScramTakesAPasswordOrASaltedOne) {
  const auto plain = parse_add_scram(R"(SCRAM-SHA-256=[name=alice,password="a,b"])", "salt");
  ASSERT_TRUE(plain);
  const std::string salted =
      base::to_base64(stretch_password(Digest::kSha256, "a,b", "salt", 4'096));
  EXPECT_EQ(parse_add_scram(
                "SCRAM-SHA-256=[name=alice,salt=\"c2FsdA==\",saltedpassword=" + salted + "]", "x"),
            plain);
  for (const char* wrong : {"SCRAM-SHA-1=[name=a,password=hush]", "SCRAM-SHA-256=[password=hush]",
                            "SCRAM-SHA-256=[name=a,password=x,hush]",
                            "SCRAM-SHA-256=[name=a,password=hush,iterations=1]"}) {
    const auto refused = parse_add_scram(wrong, "salt");
    ASSERT_FALSE(refused) << wrong;
    EXPECT_FALSE(refused.error().contains("hush"));
  }
}

TEST(JaasTest, ReadsSectionsCommentsAndEscapes) {
  const auto file = parse_jaas_file(
      "/* all */ KafkaServer { // ours\r\n A required\r\n user_a=\"x\\\"\\101;\" b=c; B optional; "
      "};");
  ASSERT_TRUE(file) << file.error();
  ASSERT_EQ(file->at("KafkaServer").size(), 2U);
  EXPECT_EQ(file->at("KafkaServer").front().option("user_a"), "x\"A;");
  const auto open = parse_jaas_config("A required\n password=\"hush;");
  ASSERT_FALSE(open);
  EXPECT_EQ(open.error(), "line 2 lacks a closing quote");
}

std::expected<SaslLogin, std::string> login_with(const std::map<std::string, std::string>& keys) {
  return sasl_login_of([&](std::string_view key) -> std::optional<std::string> {
    const auto found = keys.find(std::string(key));
    if (found == keys.end()) return std::nullopt;
    return found->second;
  });
}

TEST(ProviderRequestTest, ARedirectKeepsTlsAndLeavesCredentialsBehind) {
  ProviderRequest request;
  request.url = parse_provider_url("https://idp/a/b/keys?old").value();
  request.authorization = std::string("Basic x");
  request.tls["ssl.keystore.location"] = request.tls["ssl.truststore.location"] = std::string("f");
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"/new?x=a:b", "/new?x=a:b"}, {"new", "/a/b/new"},   {"./../new", "/a/new"},
      {"../../../new", "/new"},     {"?x", "/a/b/keys?x"}, {"//idp/new", "/new"},
      {"https://IDP:443", "/"}};
  for (const auto& [location, path] : cases) {
    const ProviderRequest next = request.redirected(location).value();
    EXPECT_EQ(next.url.path, path);
    EXPECT_TRUE(next.tls == request.tls && !next.authorization.empty()) << location;
  }
  for (const std::string_view location : {"//other/keys", "https://idp:8443/keys"}) {
    const ProviderRequest next = request.redirected(location).value();
    EXPECT_TRUE(next.authorization.empty());
    EXPECT_TRUE(next.tls.size() == 1 && next.tls.contains("ssl.truststore.location"));
  }
  for (const std::string_view location : {"", "http://idp/keys", "file:///keys", "ftp://idp"}) {
    EXPECT_FALSE(request.redirected(location)) << location;
  }
}

TEST(KeySetTest, KeyOperationsMustIncludeVerify) {
  const auto usable = [](const std::string& more) {
    const std::string key =
        R"("kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo")";
    return parse_key_set(R"({"keys":[{)" + key + more + "}]}").value().size() == 1;
  };
  EXPECT_TRUE(usable(""));
  EXPECT_TRUE(usable(R"(,"key_ops":["sign","verify"])"));
  EXPECT_FALSE(usable(R"(,"key_ops":["encrypt"])"));
  EXPECT_FALSE(usable(R"(,"key_ops":[])"));
  EXPECT_FALSE(usable(R"(,"crv":"X25519")"));
  EXPECT_FALSE(usable(R"(,"crv":"Ed448")"));
}

TEST(SaslLoginTest, ReadsTheKeysOfJavaAndOfLibrdkafka) {
  const auto java =
      login_with({{"sasl.mechanism", "SCRAM-SHA-256"},
                  {"sasl.jaas.config", std::string(kScramLoginModule) +
                                           " required username=a password=b tokenauth=true;"}});
  ASSERT_TRUE(java);
  EXPECT_TRUE(java->user == "a" && java->password == "b" && java->by_token);
  EXPECT_TRUE(
      login_with({{"sasl.mechanisms", "PLAIN"}, {"sasl.username", "a"}, {"sasl.password", "b"}}));
  EXPECT_FALSE(login_with({{"sasl.mechanism", "PLAIN"}, {"sasl.username", "a"}}));
  EXPECT_TRUE(login_with({}).error().contains("sasl.mechanism is not set"));
}

std::string kerberos_jaas(const std::string& options) {
  return std::string(kKerberosLoginModule) + " required " + options + ";";
}

KerberosLogin kerberos_with(const std::map<std::string, std::string>& keys) {
  return login_with(keys).value().kerberos.value_or(KerberosLogin{.service = "none"});
}

TEST(SaslLoginTest, ReadsKerberosAsJavaAndLibrdkafkaDo) {
  const KerberosLogin java = kerberos_with(
      {{"sasl.jaas.config", kerberos_jaas("useKeyTab=TRUE keyTab=\"file:/k\" principal=a "
                                          "ticketCache=unused serviceName=events")}});
  EXPECT_TRUE(java.who.keytab == "/k" && !java.who.cache && java.service == "events");
  const KerberosLogin by_keytab =
      kerberos_with({{"sasl.kerberos.keytab", "/k"}, {"sasl.kerberos.principal", "a"}});
  EXPECT_TRUE(by_keytab.who.keytab == "/k" && by_keytab.who.principal == "a");
  const KerberosLogin bare = kerberos_with({{"sasl.mechanism", "GSSAPI"}});
  EXPECT_TRUE(bare.who.cache == "" && !bare.who.keytab && bare.service == "kafka");
}

TEST(SaslLoginTest, RefusesKerberosSettingsThatGiveNoLogin) {
  for (const char* options : {"", "keyTab=k principal=a", "useKeyTab=true keyTab=k",
                              "useKeyTab=true principal=*", "useTicketCache=true serviceName=b"}) {
    EXPECT_FALSE(login_with(
        {{"sasl.jaas.config", kerberos_jaas(options)}, {"sasl.kerberos.service.name", "a"}}))
        << options;
  }
}

TEST(SaslLoginTest, ASentKeytabPutsFilesAndCachesAside) {
  std::map<std::string, std::string> keys = {
      {"sasl.jaas.config", kerberos_jaas("useKeyTab=true useTicketCache=true principal=a")},
      {"sasl.kerberos.keytab.content", "BQI="}};
  const base::KerberosIdentity who = kerberos_with(keys).who;
  EXPECT_TRUE(who.keytab_content == "\5\2" && !who.keytab && !who.cache);
  keys["sasl.kerberos.keytab.content"] = "";
  EXPECT_FALSE(login_with(keys));
}

}  // namespace
}  // namespace moldau::security
