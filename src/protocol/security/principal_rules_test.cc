// Names of principals from subjects, with the results of Kafka's SslPrincipalMapper.
#include "security/principal_rules.h"

#include <gtest/gtest.h>

namespace moldau::security {
namespace {

std::string mapped_name(std::string_view rules, std::string_view subject) {
  const auto parsed = PrincipalRules::parse(rules);
  return parsed ? parsed->name_of(subject).value_or("(none)") : "error: " + parsed.error();
}

TEST(PrincipalRules, TheFirstRuleThatMatchesTheWholeSubjectCounts) {
  constexpr std::string_view kRules =
      "RULE:^CN=(.*?),OU=Services.*$/$1/L, RULE:CN=(.*?),OU=(.*?),.*/$1@$2/U,\n DEFAULT";
  EXPECT_EQ(mapped_name(kRules, "CN=Billing,OU=Services,O=Shop"), "billing");
  EXPECT_EQ(mapped_name(kRules, "CN=jörg,OU=People,O=Shop"), "JÖRG@PEOPLE");
  EXPECT_EQ(mapped_name(kRules, "O=Shop,CN=a,OU=b,C=c"), "O=Shop,CN=a,OU=b,C=c");
  EXPECT_EQ(mapped_name("RULE:CN=a/admin/", "CN=ab"), "(none)");
}

TEST(PrincipalRules, ReplacementsAreJavas) {
  EXPECT_EQ(mapped_name("RULE:CN=(?<name>.*)/${name}!/", "CN=a"), "a!");
  EXPECT_EQ(mapped_name("RULE:CN=(.*)/$12/", "CN=a"), "a2");
  EXPECT_EQ(mapped_name(R"(RULE:CN=a\/(.*)/\$\/$1/)", "CN=a/b"), "$/b");
  EXPECT_EQ(mapped_name("RULE:.*/x/", "CN=a"), "xx");
}

TEST(PrincipalRules, TheCaseOfLatinAndCyrillicLettersChangesAsInJava) {
  EXPECT_EQ(mapped_name("RULE:CN=(.+)/$1/L", "CN=ŽOFIE ŁŸ×Ș ЁЖ 中"), "žofie łÿ×ș ёж 中");
  EXPECT_EQ(mapped_name("RULE:CN=(.+)/$1/U", "CN=Žofie łÿ÷ș ёж ß"), "ŽOFIE ŁŸ÷Ș ЁЖ SS");
}

TEST(PrincipalRules, NobodyGetsAnEmptyName) {
  EXPECT_EQ(mapped_name("RULE:CN=(.*)/$1/,DEFAULT", "CN="), "(none)");
  EXPECT_EQ(mapped_name("DEFAULT", ""), "(none)");
  EXPECT_EQ(mapped_name("RULE:^$/workload/,DEFAULT", ""), "workload");
}

TEST(PrincipalRules, WithoutARuleNobodyHasAName) { EXPECT_EQ(mapped_name(" ", "CN=a"), "(none)"); }

TEST(PrincipalRules, AnErrorNamesTheRule) {
  for (const std::string_view second :
       {"RULE:(/x/", "RULE:(?=a)a/x/", "RULE:a/b", "DEFAULTS", "RULE:[a-z&&[^x]]/x/"}) {
    const std::string said = mapped_name("DEFAULT," + std::string(second), "CN=a");
    EXPECT_TRUE(said.starts_with("error") && said.contains("rule 2")) << said;
  }
}

}  // namespace
}  // namespace moldau::security
