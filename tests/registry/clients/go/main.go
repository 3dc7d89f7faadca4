// Uses the registry with franz-go's client, and prints one encoded value in base64.
//
// usage: main URL,URL...
package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

type bet struct {
	Stake int `json:"stake"`
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func expect(got, wanted any) {
	if !reflect.DeepEqual(got, wanted) {
		log.Panicf("got %#v, not %#v", got, wanted)
	}
}

func code(_ any, err error) int {
	var response *sr.ResponseError
	if !errors.As(err, &response) {
		log.Panicf("no error of the registry: %v", err)
	}
	return response.ErrorCode
}

func record(fields string) sr.Schema {
	return sr.Schema{Schema: `{"type":"record","name":"Bet","fields":[` + fields + `]}`}
}

func versions(ctx context.Context, client *sr.Client) {
	const subject = "go/bets"
	const stake = `{"name":"stake","type":"long"}`
	first := must(client.CreateSchema(ctx, subject, record(stake)))
	expect(must(client.LookupSchema(ctx, subject, record(stake))).ID, first.ID)
	expect(must(client.SchemaByGUID(ctx, first.GUID)).Schema.Schema, first.Schema.Schema)
	expect(must(client.SubjectsByID(ctx, first.ID)), []string{subject})

	breaking := record(stake + `,{"name":"who","type":"string"}`)
	verdict := must(client.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), subject, -1, breaking))
	expect(!verdict.Is && len(verdict.Messages) > 0, true)
	expect(code(client.CreateSchema(ctx, subject, breaking)), 40901)
	none := sr.SetCompatibility{Level: sr.CompatNone}
	expect(client.SetCompatibility(ctx, none, subject)[0].Err, nil)
	expect(client.Compatibility(ctx, subject)[0].Level, sr.CompatNone)
	expect(must(client.CreateSchema(ctx, subject, breaking)).Version, 2)
	expect(len(must(client.Schemas(ctx, subject))), 2)

	expect(client.SetMode(ctx, sr.ModeReadOnly, subject)[0].Err, nil)
	expect(code(client.CreateSchema(ctx, subject, record(""))), 42205)
	expect(client.ResetMode(ctx, subject)[0].Err, nil)
	expect(must(client.DeleteSubject(ctx, subject, sr.SoftDelete)), []int{1, 2})
	expect(code(client.SubjectVersions(ctx, subject)), 40401)
	expect(must(client.DeleteSubject(ctx, subject, sr.HardDelete)), []int{1, 2})
	expect(code(client.SchemaByID(ctx, first.ID)), 40403)
}

func references(ctx context.Context, client *sr.Client) {
	money := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message Money {}`}
	must(client.CreateSchema(ctx, "go-money", money))
	user := must(client.CreateSchema(ctx, "go-user", sr.Schema{
		Type:       sr.TypeProtobuf,
		Schema:     `syntax = "proto3"; import "money.proto"; message User { Money has = 1; }`,
		References: []sr.SchemaReference{{Name: "money.proto", Subject: "go-money", Version: 1}},
	}))
	expect(must(client.SchemaReferences(ctx, "go-money", 1))[0].ID, user.ID)
	expect(code(client.DeleteSubject(ctx, "go-money", sr.SoftDelete)), 42206)
}

func main() {
	ctx := context.Background()
	client := must(sr.NewClient(sr.URLs(strings.Split(os.Args[1], ",")...)))
	expect(len(must(client.SupportedTypes(ctx))), 3)
	versions(ctx, client)
	references(ctx, client)

	text := `{"type":"object","properties":{"stake":{"type":"integer"}}}`
	added := must(client.CreateSchema(ctx, "go-value", sr.Schema{Type: sr.TypeJSON, Schema: text}))
	var serde sr.Serde
	serde.Register(added.ID, bet{}, sr.EncodeFn(json.Marshal))
	fmt.Println(base64.StdEncoding.EncodeToString(must(serde.Encode(bet{Stake: 7}))))
}
