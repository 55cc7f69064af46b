using System.Text.Json.Serialization;

namespace GrainDb.Api.Transactions;

/// <summary>Reads request bodies of transactions, as strictly as <see cref="Requests.JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(TransactionBody))]
[JsonSerializable(typeof(TransactBody))]
[JsonSerializable(typeof(EmptyBody))]
[JsonSerializable(typeof(CommitBody))]
[JsonSerializable(typeof(OpenTransaction))]
[JsonSerializable(typeof(CommittedTransaction))]
internal sealed partial class TransactionJson : JsonSerializerContext;
