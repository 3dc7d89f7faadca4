#include <algorithm>

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "serde/internal/checks_test.h"

namespace moldau::serde::json_schema {
namespace {

using checks::error_of;
using checks::says;
using checks::times;
using checks::verdict;

// The tables write ' for ".
std::string json_of(std::string_view text) {
  std::string out(text);
  std::ranges::replace(out, '\'', '"');
  return out;
}

SchemaPtr schema(std::string_view text, std::vector<Reference> references = {}) {
  return checks::parsed(Format::kJson, json_of(text), std::move(references));
}

std::string why_invalid(const SchemaPtr& parsed, std::string_view value) {
  const std::string text = json_of(value);
  return error_of(parsed->validate(base::as_bytes(text)));
}

struct Case {
  std::string_view schema;
  std::string_view other;  // a value, or the writer's schema
  std::string_view part;   // of the error
};

TEST(JsonSchema, RefusesAnInputWithATimeInAnotherUnitThanConnects) {
  const SchemaPtr bet = schema(
      "{'properties': {'id': {'type': 'integer'}, 'at': {'oneOf': [{'type': 'null'}, "
      "{'type': 'integer', 'title': 'org.apache.kafka.connect.data.Timestamp'}]}}}");
  EXPECT_TRUE(bet->from_input(json_of("{'id': 1769860800, 'at': 1769860800000}"), {}));
  EXPECT_TRUE(bet->from_input(json_of("{'at': null}"), {}));
  const std::string seconds = json_of("{'at': 1769860800}");
  EXPECT_TRUE(says(error_of(bet->from_input(seconds, {})), "counts milliseconds"));
  EXPECT_TRUE(bet->from_json(seconds, {}));
}

TEST(JsonSchema, KeepsItsTextButForWhiteSpace) {
  const SchemaPtr bet = schema("{'title': 'Bet', 'maximum': 1.10, 'enum': [{'b':1, 'a':2}]}");
  EXPECT_EQ(bet->text(TextForm::kCanonical),
            R"({"title":"Bet","maximum":1.10,"enum":[{"b":1,"a":2}]})");
  EXPECT_EQ(bet->text(TextForm::kNormalized),
            R"({"enum":[{"a":2,"b":1}],"maximum":1.10,"title":"Bet"})");
  EXPECT_EQ(bet->record_name({}), "Bet");
}

TEST(JsonSchema, RefusesAMalformedSchemaAndSaysWhere) {
  const std::pair<std::string, std::string_view> cases[] = {
      {"'string'", "A schema is an object"},
      {"{'properties':{'a':{'type':'int'}}}", "properties.a.type: The type is \"int\""},
      {"{'minLength':-1}", "whole number"},
      {"{'multipleOf':0}", "over 0"},
      {"{'$ref':'#/definitions/a'}", "leads nowhere"},
      {"{'$ref':'#'}", "circle"},
      {times(102, "{'not':") + "{}" + times(102, "}"), "more than 100 deep"},
      {"{'anyOf':[" + times(50'000, "{},") + "{}]}", "50000 subschemas"},
  };
  for (const auto& [text, part] : cases) {
    EXPECT_TRUE(says(error_of(parse(Format::kJson, json_of(text))), part));
  }
}

TEST(JsonSchema, ValidatesExactlyOrSaysThatItCannot) {
  const Case cases[] = {
      {"{'properties':{'legs':{'items':{'required':['odds']}}}}", "{'legs':[{'odds':1},{}]}",
       "legs[1].odds: The required property is missing."},
      {"{'oneOf':[{'type':'null'},{'type':'object','required':['a']}]}", "{}", "a: The required"},
      {"{'multipleOf':0.01}", "19.99", ""},
      {"{'multipleOf':0.01}", "19.991", "a multiple of 0.01"},
      {"{'maximum':9007199254740992}", "9007199254740993", "at most"},
      {"{'uniqueItems':true}", "[{'a':1,'b':2},{'b':2.0,'a':1}]", "[1]: The items must be unique"},
      {"{'properties':{'a':{'type':'integer'}}}", "{'a':1,'\\u0061':'x'}", "\"a\" twice"},
      {"{'required':['a']}", "{'a':[{'b':1}],'a':[{'b':1}]}", ""},
      {"{'required':['a']}", "{'a':[{'b':1}],'a':[{'c':1}]}", "\"a\" twice"},
      {"{'required':['a']}", "{'a':'1','a':1,'a':1}", "\"a\" twice"},
      {"{'items':{'properties':{'a':{'minimum':0}}}}", "[{'a':-100,'a':5}]", "\"a\" twice"},
      {R"({'pattern':'^\\u00e9\\s[^]$'})", "'\\u00e9\\u00a0\\n'", ""},
      {"{'pattern':'^(a+)+$'}", "'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!'",
       "does not match"},
      {"{'pattern':'a)|(b'}", "'a'", "cannot check"},
      {"{'unevaluatedProperties':false}", "{'a':1}", "a: The schema has no such property"},
      {"{'$schema':'http://json-schema.org/draft-04/schema#','const':1}", "2", "does not list"},
      {"{'prefixItems':[{'type':'null'}],'items':false}", "[null,1]", "[1]: The schema allows no"},
      {"{'$schema':'https://json-schema.org/draft/2020-12/schema','$ref':'#n','minimum':2,"
       "'$defs':{'n':{'$anchor':'n','type':'integer'}}}",
       "1", "at least 2"},
      {"{'allOf':[{'$ref':'#'}]}", "1", "lead to each other"},
      {"{}", "{'a':1} x", "not JSON"},
  };
  for (const Case& one : cases) {
    EXPECT_TRUE(says(why_invalid(schema(one.schema), one.other), one.part)) << one.schema;
  }
}

TEST(JsonSchema, EvaluatesOnlyWhatAMatchingSubschemaNames) {
  constexpr std::string_view kA = "a: The schema has no such property";
  const Case cases[] = {
      {"'allOf':[{'properties':{'a':{}}}],'properties':{'b':{}}", "{'a':1,'b':1}", ""},
      {"'allOf':[{'patternProperties':{'^b':{}}}]", "{'b':1,'a':1}", kA},
      {"'allOf':[{'additionalProperties':true}]", "{'a':1}", ""},
      {"'allOf':[{'allOf':[{}],'unevaluatedProperties':true}]", "{'a':1}", ""},
      {"'properties':{'a':{}},'allOf':[{'anyOf':[{}],'unevaluatedProperties':false}]", "{'a':1}",
       kA},
      {"'allOf':[{'properties':{'b':{'properties':{'a':{}}}}}]", "{'a':1,'b':{'a':1}}", kA},
      {"'anyOf':[{'properties':{'a':{}}},{'properties':{'b':{}}}]", "{'a':1,'b':1}", ""},
      {"'anyOf':[{'properties':{'a':{},'b':false}},{'properties':{'b':{}}}]", "{'a':1,'b':1}", kA},
      {"'oneOf':[{'properties':{'a':{}},'allOf':[false]},{}]", "{'a':1}", kA},
      {"'allOf':[{'not':{'not':{'properties':{'a':{}}}}}]", "{'a':1}", kA},
      {"'if':{'properties':{'a':{'const':1}}}", "{'a':1}", ""},
      {"'if':{'properties':{'a':{'const':1}}},'then':{'properties':{'a':{}}}", "{'a':2}", kA},
      {"'if':false,'else':{'properties':{'a':{}}}", "{'a':2}", ""},
      {"'dependentSchemas':{'b':{'properties':{'a':{},'b':{}}}}", "{'a':1,'b':1}", ""},
      {"'dependentSchemas':{'b':{'properties':{'a':{},'b':{}}}}", "{'a':1}", kA},
      {"'$ref':'#/$defs/x','$defs':{'x':{'properties':{'b':{}}}}", "{'b':1,'a':1}", kA},
      {"'anyOf':[{},{'properties':{'a':{'pattern':'(?<!a)'}}}]", "{'a':'x'}", "cannot check"},
      {"'allOf':[{'prefixItems':[{}]}]", "[1]", ""},
      {"'allOf':[{'prefixItems':[{}]}]", "[1,2]", "[1]: The schema allows no"},
      {"'contains':{'const':2},'prefixItems':[{}]", "[1,2,2]", ""},
      {"'contains':{'const':2},'prefixItems':[{}]", "[1,2,3]", "[2]: The schema allows no"},
  };
  for (const Case& one : cases) {
    const SchemaPtr closed = schema(
        fmt::format("{{'unevaluatedProperties':false,'unevaluatedItems':false,{}}}", one.schema));
    EXPECT_TRUE(says(why_invalid(closed, one.other), one.part)) << one.schema << one.other;
  }
}

TEST(JsonSchema, ARememberedSubschemaStillEvaluates) {
  const SchemaPtr twice =
      schema("{'$defs':{'x':{'properties':{'a':{}},'allOf':[" + times(30, "{},") +
             "{}]}},"
             "'allOf':[{'$ref':'#/$defs/x'},{'$ref':'#/$defs/x','unevaluatedProperties':false}]}");
  EXPECT_EQ(why_invalid(twice, "{'a':1}"), "");
  // 0.21.0 let such a record be written.
  std::string out;
  EXPECT_TRUE(twice->to_json(base::as_bytes(R"({"b":1})"), out));
}

TEST(JsonSchema, ADynamicReferenceLeadsToTheOutermostAnchor) {
  for (const auto& [anchor, link] : {std::pair("'$dynamicAnchor':'n'", "'$dynamicRef':'#n'"),
                                     std::pair("'$recursiveAnchor':true", "'$recursiveRef':'#'")}) {
    const SchemaPtr tree =
        schema(fmt::format("{{{},'properties':{{'kids':{{'items':{{{}}}}}}}}}", anchor, link));
    const SchemaPtr closed =
        schema(fmt::format("{{{},'$ref':'tree','unevaluatedProperties':false}}", anchor),
               {{"tree", tree}});
    EXPECT_EQ(why_invalid(tree, "{'kids':[{'a':1}]}"), "");
    EXPECT_EQ(why_invalid(closed, "{'kids':[{'kids':[]}]}"), "");
    EXPECT_TRUE(says(why_invalid(closed, "{'kids':[{'a':1}]}"), "kids[0].a: "));
    const SchemaPtr inside = schema("{'items':{'$ref':'closed'}}", {{"closed", closed}});
    EXPECT_TRUE(says(why_invalid(inside, "[{'kids':[{}]}]"), "cannot check"));
  }
}

TEST(JsonSchema, MatchesLookaheads) {
  // What pydantic 2.13 writes for a Decimal, and for one with max_digits=5 and decimal_places=2.
  const std::string_view any = R"(^(?!^[-+.]*$)[+-]?0*\\d*\\.?\\d*$)";
  const std::string_view bounded =
      R"(^(?!^[-+.]*$)[+-]?0*(?:\\d{0,3}|(?=[\\d.]{1,6}0*$)\\d{0,3}\\.\\d{0,2}0*$))";
  const Case cases[] = {
      {any, "-1.50", ""},
      {any, "-.", "does not match"},
      {any, "1.5x", "does not match"},
      {bounded, "123.45", ""},
      {bounded, "", "does not match"},
      {R"(^0*(?=[\\d.]{1,4}0*$)\\d*\\.\\d*$)", "001.2300", ""},
      {R"(^0*(?=[\\d.]{1,4}0*$)\\d*\\.\\d*$)", "001.234", "does not match"},
      {"^((?!ab).)*$", "ba\\u00e9b", ""},
      {"^((?!ab).)*$", "bab", "does not match"},
      {"^(?=a)(a*b?)*c", "aabbac", ""},
      {R"((?!\\u00e9)\\p{L}\\B)", "\\u00e9", "does not match"},
      {R"((?!\\u00e9)\\p{L}\\B)", "\\u00e8", ""},
      {"^(?!b).{1,4000}$", "a", "cannot check"},
      {"(?=a)(((){999}){999}){999}", "a", "cannot check"},
      {R"((?=a)(a)\\1)", "aa", "cannot check"},
  };
  for (const Case& one : cases) {
    const SchemaPtr parsed = schema(fmt::format("{{'pattern':'{}'}}", one.schema));
    EXPECT_TRUE(says(why_invalid(parsed, fmt::format("'{}'", one.other)), one.part)) << one.schema;
  }
}

TEST(JsonSchema, ChecksTheRulesBesideOneThatItCannot) {
  constexpr std::string_view kOpen = "cannot check";
  const Case cases[] = {
      {"{'properties':{'a':?,'b':{'minimum':1}}}", "{'b':1}", ""},
      {"{'properties':{'a':?,'b':{'minimum':1}}}", "{'a':'x','b':1}", kOpen},
      {"{'properties':{'a':?,'b':{'minimum':1}}}", "{'a':'x','b':0}", "at least 1"},
      {"{'not':?}", "'x'", kOpen},
      {"{'if':?,'then':false}", "'x'", kOpen},
      {"{'anyOf':[?,{}]}", "'x'", ""},
      {"{'oneOf':[?,{}]}", "'x'", kOpen},
      {"{'oneOf':[?,{},{}]}", "'x'", "more than one"},
      {"{'contains':?,'maxContains':1}", "['x','y']", kOpen},
      {"{'propertyNames':?}", "{'x':1}", kOpen},
      {"{'items':?,'patternProperties':{'(?<!a)':false}}", "{'x':1}", kOpen},
  };
  for (const Case& one : cases) {
    std::string text(one.schema);
    const SchemaPtr parsed = schema(text.replace(text.find('?'), 1, "{'pattern':'(?<!a)'}"));
    EXPECT_EQ(parsed->unchecked().size(), 1U);
    EXPECT_TRUE(says(why_invalid(parsed, one.other), one.part)) << text;
    const std::string refusal = error_of(parsed->from_json(json_of(one.other), ""));
    EXPECT_TRUE(says(refusal, one.part == kOpen ? "" : one.part)) << text;
  }
}

TEST(JsonSchema, AnIdBesideARefChangesItsBaseOnlyInLaterDrafts) {
  const auto with = [](std::string_view draft, std::string_view outer) {
    return schema(fmt::format(
        "{{'$schema':'{}','$defs':{{'{}':{{'type':'number'}}}},'allOf':[{{'$id':'inner',"
        "'$ref':'#/$defs/a','$defs':{{'a':{{'type':'string'}}}}}}]}}",
        draft, outer));
  };
  EXPECT_TRUE(says(why_invalid(with("draft-07", "a"), "'x'"), "of type number"));
  EXPECT_EQ(why_invalid(with("2020-12", "a"), "'x'"), "");
  EXPECT_EQ(why_invalid(with("draft-07", "b"), "'x'"), "");
}

TEST(JsonSchema, ItsIdentityHasNumbersByValueAndOnlyTheOrderThatCounts) {
  const auto of = [](std::string_view text, std::string_view referred = "{}") {
    return schema(text, {{"r", schema(referred)}})->text(TextForm::kIdentity);
  };
  EXPECT_EQ(of("{'multipleOf':0.00000001,'maximum':1e2}"), of("{'maximum':100,'multipleOf':1E-8}"));
  EXPECT_EQ(of("{'required':['a','b'],'enum':[1,2]}"), of("{'required':['b','a'],'enum':[2,1]}"));
  EXPECT_NE(of("{'const':{'enum':[1,2]}}"), of("{'const':{'enum':[2,1]}}"));
  EXPECT_NE(of("{'items':[true,false]}"), of("{'items':[false,true]}"));
  EXPECT_NE(of("{'maximum':9007199254740992}"), of("{'maximum':9007199254740993}"));
  EXPECT_EQ(of("{'$ref':'r'}", "{'const':1}"), of("{'$ref':'r'}", "{'const':1.0}"));
  EXPECT_NE(of("{'$ref':'r'}", "{'const':1}"), of("{'$ref':'r'}", "{'const':2}"));
}

TEST(JsonSchema, DecodesAlsoWhatItCannotCheck) {
  std::string out;
  EXPECT_TRUE(schema("{'pattern':'(?<!a)'}")->to_json(base::as_bytes("[1.10,\n -2e3]"), out));
  EXPECT_FALSE(schema("{'type':'null'}")->to_json(base::as_bytes("1"), out));
  EXPECT_EQ(out, "[1.10,-2e3]");
}

TEST(JsonSchema, FollowsReferencesByTheNamesThatEachSchemaGivesThem) {
  const auto order = [](std::string_view type) {
    const SchemaPtr leaf = schema(fmt::format("{{'definitions':{{'n':{{'type':'{}'}}}}}}", type));
    const SchemaPtr inner =
        schema("{'items':{'$ref':'a.json#/definitions/n'}}", {{"a.json", leaf}});
    return schema("{'$id':'http://example.com/x/y','properties':{'p':{'$ref':'./a.json'}}}",
                  {{"a.json", inner}});
  };
  EXPECT_EQ(why_invalid(order("integer"), "{'p':[1]}"), "");
  EXPECT_TRUE(says(why_invalid(order("integer"), "{'p':[1.5]}"), "p[0]: "));
  EXPECT_EQ(verdict(order("number"), order("integer")), "");
  EXPECT_TRUE(says(verdict(order("integer"), order("number")), "p[]: The writer allows the type"));
}

TEST(JsonSchema, ComparesAMissingDocumentOnlyWithItself) {
  const auto with = [](std::string_view target, std::string_view more) {
    return schema(fmt::format("{{'properties':{{'a':{{'$ref':'https://example.com/{}'}}}}{}}}",
                              target, more));
  };
  const SchemaPtr old = with("a#/x", ",'required':['a']");
  ASSERT_EQ(old->missing().size(), 1U);
  EXPECT_EQ(old->missing()[0], "https://example.com/a");
  EXPECT_TRUE(says(why_invalid(old, "{'a':1}"), "not among its references"));
  EXPECT_EQ(verdict(with("a#/x", ""), old), "");
  EXPECT_TRUE(says(verdict(with("a#/y", ""), old), "no change can be proved"));
  EXPECT_TRUE(says(verdict(schema("{'properties':{'a':{'type':'null'}}}"), old), "a: "));
}

TEST(JsonSchema, NoticesThatOnlyAReferenceHasChanged) {
  const SchemaPtr a = schema("{'type':'null'}");
  const SchemaPtr b = schema("{'type':'string'}");
  const std::string_view text = "{'items':[{'$ref':'a'},{'$ref':'b'},{'$ref':'c'}]}";
  EXPECT_TRUE(says(verdict(schema(text, {{"a", a}, {"b", b}, {"c", a}}),
                           schema(text, {{"a", a}, {"b", b}, {"c", b}})),
                   "[2]: "));
}

TEST(JsonSchema, KnowsOpenClosedAndPartlyOpenContentModels) {
  const std::string_view open = "{'type':'object'}";
  const std::string_view open_a = "{'type':'object','properties':{'a':{'type':'string'}}}";
  const std::string_view closed = "{'type':'object','additionalProperties':false}";
  const std::string_view closed_a =
      "{'properties':{'a':{'type':'string'}},'additionalProperties':false}";
  const Case cases[] = {
      {open_a, open, "a: The reader adds this property"},
      {open, open_a, ""},
      {"{'properties':{'a':{'description':'anything'}}}", open, ""},
      {closed_a, closed, ""},
      {closed, "{'type':'object','properties':{'a':{}},'additionalProperties':false}",
       "a: The writer has this property"},
      {closed, open, "additional properties"},
      {open, closed, ""},
      {"{'properties':{'a':{}},'required':['a']}", closed, "a: The reader requires"},
      {"{'properties':{'a':{'default':1}},'required':['a']}", closed, ""},
      {open_a, "{'type':'object','additionalProperties':{'type':'string'}}", ""},
      {open_a, "{'type':'object','additionalProperties':{'type':'integer'}}",
       "a: The writer allows"},
      {open_a, "{'type':'object','patternProperties':{'^a':{'type':'string'}}}", ""},
      {"{'patternProperties':{'^a':{'type':'string'}},'additionalProperties':false}", closed_a, ""},
      {"{'dependencies':{'a':['b']}}", "{'dependencies':{'a':['b','c']}}", ""},
      {"{'dependencies':{'a':['b','c']}}", "{'dependencies':{'a':['b']}}", "a: With this property"},
      {"{'items':[{},{'type':'null'}]}", "{'items':[{}],'additionalItems':false}", ""},
      {"{'items':[{},{'type':'null'}]}", "{'items':[{}]}", "[1]: "},
  };
  for (const Case& one : cases) {
    EXPECT_TRUE(says(verdict(schema(one.schema), schema(one.other)), one.part)) << one.schema;
  }
}

TEST(JsonSchema, ComparesSchemasThatUnevaluatedPropertiesCloses) {
  const auto order = [](std::string_view common, std::string_view card) {
    return schema(fmt::format(
        "{{'type':'object','allOf':[{{'properties':{{'id':{{}}{}}}}}],'required':['k'],'oneOf':["
        "{{'properties':{{'k':{{'const':1}},'iban':{{}}}}}},{{'properties':{{'k':{{'const':2}}{}}}}"
        "}],"
        "'unevaluatedProperties':false}}",
        common, card));
  };
  const SchemaPtr old = order("", "");
  for (const SchemaPtr& wider :
       {order(",'a':{'type':'string'}", ""), order("", ",'a':{'type':'string'}")}) {
    EXPECT_EQ(verdict(wider, old), "");
    EXPECT_TRUE(says(verdict(old, wider), "a: The writer has this property"));
  }
  const SchemaPtr pair = schema("{'allOf':[{'prefixItems':[{},{}]}],'unevaluatedItems':false}");
  EXPECT_EQ(verdict(pair, schema("{'allOf':[{'prefixItems':[{}]}],'unevaluatedItems':false}")), "");
  EXPECT_NE(verdict(pair, schema("{'contains':{},'unevaluatedItems':false}")), "");
  EXPECT_NE(verdict(schema("{'allOf':[{}],'unevaluatedProperties':false}"), schema("{}")), "");
}

TEST(JsonSchema, AnnotationsAloneNeverBreakCompatibility) {
  const Case cases[] = {
      {"{'$dynamicRef':'a#b','description':'x'}", "{'$dynamicRef':'a#b','x-owner':{'a':1}}", ""},
      {"{'$schema':'draft-03','properties':{'a':{'title':'x'}}}",
       "{'$schema':'draft-03','properties':{'a':{}}}", ""},
      {"{'$dynamicRef':'a#b','properties':{'title':false}}",
       "{'$dynamicRef':'a#b','properties':{'title':true}}", "no change can be proved"},
      {"{'const':{'title':'a'}}", "{'const':{'title':'b'}}", "The writer allows"},
      {"{'$ref':'#/x/y','x':{'y':{'type':'null'}}}", "{'$ref':'#/x/y','x':{'y':{}}}",
       "The writer allows"},
  };
  for (const Case& one : cases) {
    EXPECT_TRUE(says(verdict(schema(one.schema), schema(one.other)), one.part)) << one.schema;
  }
}

TEST(JsonSchema, ComparesBoundsCombinationsAndCycles) {
  const Case cases[] = {
      {"{'minimum':1}", "{'type':'integer','exclusiveMinimum':0}", ""},
      {"{'minimum':1}", "{'exclusiveMinimum':0}", "at least 1"},
      {"{'multipleOf':0.1}", "{'multipleOf':0.3}", ""},
      {"{'maxLength':2}", "{'maxLength':3}", "at most 2 characters"},
      {"{'enum':['a']}", "{'enum':['a','b']}", "allows \"b\""},
      {"{'pattern':'(?!a)','title':'t'}", "{'pattern':'(?!a)'}", ""},
      {"{'oneOf':[{'type':'null'},{'type':'string'}]}", "{'type':['string','null']}", ""},
      {"{'type':['string','null']}", "{'oneOf':[{'type':'null'},{'type':'string'}]}", ""},
      {"{'oneOf':[{'type':'null'}]}", "{'oneOf':[{'type':'null'},{'type':'string'}]}", "string"},
      {"{'oneOf':[{'required':['a']},{'required':['b']}]}",
       "{'oneOf':[{'required':['b']},{'required':['a']}]}", ""},
      {"{'oneOf':[{'required':['a']},{'required':['b']}]}", "{'oneOf':[{'required':['a']}]}",
       "several choices"},
      {"{'oneOf':[{'properties':{'k':{'const':1}}},{'properties':{'k':{'const':2}}}]}",
       "{'type':'object','properties':{'k':{'const':1}},'required':['k']}", ""},
      {"{'type':'string','maxLength':5}", "{'allOf':[{'type':'string'},{'maxLength':4}]}", ""},
      {"{'not':{'type':'integer'}}", "{'not':{'type':'number'}}", ""},
      {"{'not':{'type':'number'}}", "{'not':{'type':'integer'}}", "\"not\""},
      {"{'items':{'$ref':'#'},'maxItems':3}", "{'items':{'$ref':'#'},'maxItems':2}", ""},
      {"{'$dynamicRef':'#a'}", "{'$dynamicRef':'#a'}", ""},
      {"{'$dynamicRef':'#a'}", "{'$dynamicRef':'#b'}", "no change can be proved"},
  };
  for (const Case& one : cases) {
    EXPECT_TRUE(says(verdict(schema(one.schema), schema(one.other)), one.part)) << one.schema;
  }
}

TEST(JsonSchema, VisitsSharedSubschemasOnce) {
  for (const std::string_view keyword : {"allOf", "anyOf"}) {
    const auto doubling = [keyword](std::string_view leaf) {
      std::string text = fmt::format("{{'$ref':'#/$defs/60','$defs':{{'0':{{'type':'{}'}}", leaf);
      for (int i = 1; i <= 60; ++i) {
        text += fmt::format(",'{0}':{{'{1}':[{{'$ref':'#/$defs/{2}'}},{{'$ref':'#/$defs/{2}'}}]}}",
                            i, keyword, i - 1);
      }
      return schema(text + "}}");
    };
    EXPECT_EQ(why_invalid(doubling("integer"), "1"), "");
    EXPECT_TRUE(says(why_invalid(doubling("integer"), "1.5"), "The value is 1.5"));
    EXPECT_NE(verdict(doubling("integer"), doubling("number")), "");
    EXPECT_EQ(verdict(doubling("number"), doubling("integer")), "") << keyword;
  }
}

TEST(JsonSchema, AddsAChoiceToHundreds) {
  for (const std::string_view keyword : {"oneOf", "anyOf"}) {
    const auto events = [keyword](int first) {
      std::string text;
      for (int i = first; i < 300; ++i) {
        text += fmt::format(
            "{}{{'type':'object','required':['k'],'properties':{{'k':{{'const':{}}}}}}}",
            i == first ? "" : ",", i);
      }
      return schema(fmt::format("{{'{}':[{}]}}", keyword, text));
    };
    EXPECT_EQ(verdict(events(0), events(1)), "");
    EXPECT_TRUE(says(verdict(events(1), events(0)), "No choice"));
  }
}

TEST(JsonSchema, TakesItsStepsOffThoseOfASeries) {
  const SchemaPtr costly = schema("{'allOf':[" + times(1000, "{},") + "{}]}");
  Steps left = 1500;
  EXPECT_TRUE(costly->validate(base::as_bytes("1"), left));
  EXPECT_EQ(left, 498);
  EXPECT_FALSE(costly->validate(base::as_bytes("1"), left));
  EXPECT_LT(left, 0);
  left = 1500;
  EXPECT_FALSE(costly->cannot_read(*schema("{}"), left).empty());
  EXPECT_LT(left, 0);
}

TEST(JsonSchema, LimitsTheStepsForARecord) {
  const SchemaPtr costly = schema("{'items':{'allOf':[" + times(1000, "{},") + "{}]}}");
  EXPECT_EQ(why_invalid(costly, "[1]"), "");
  const std::string text = "'" + times(1000, "a") + "'";
  EXPECT_EQ(why_invalid(schema("{'pattern':'^.{1,1000}$'}"), text), "");
  EXPECT_TRUE(says(why_invalid(schema("{'pattern':'a.{1000}b'}"), text), "more than the limit"));
  EXPECT_TRUE(says(why_invalid(costly, "[" + times(1000, "1,") + "1]"), "more than the limit"));
}

}  // namespace
}  // namespace moldau::serde::json_schema
