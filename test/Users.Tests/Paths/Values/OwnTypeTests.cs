using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client;
using GrainDb.Server;

namespace GrainDb.Paths.Tests.Values;

/// <summary>The public types of the client come back whole from JSON, or a put or a read throws.</summary>
[Collection(nameof(Databases))]
public sealed partial class OwnTypeTests(Databases databases)
{
    private static readonly DateTimeOffset Time = new(2030, 1, 2, 3, 4, 5, TimeSpan.Zero);
    private static readonly Entry<int> Entry = new("k", 1, "v", Time) { LeaseDigest = "d" };
    private static readonly Change<int> Change = new("k", true, 1, "v", "p", Time, "c")
    {
        IsExpired = true,
        LeaseDigest = "d",
    };
    private static readonly SagaStepProgress Step = new(
        "n",
        "s",
        1,
        "r",
        JsonElement.Parse("1"),
        JsonElement.Parse("2")
    );

    /// <summary>No member has its default, so that one which a read leaves out shows.</summary>
    private static readonly object[] Whole =
    [
        new Key(new byte[] { 0xFF }),
        new QualifiedKey("s", "k"),
        new Blob(new byte[] { 0xFF, 1 }, "a/b"),
        Entry,
        new Client.Page<int>([Entry], "c", "t") { Index = "i", Examined = 2 },
        new HistoricVersion<int>("v", Time, true, 1, Time) { LeaseDigest = "d" },
        Change,
        new WatchEvent<int>(Change, "c"),
        new Siblings<int>([1, 2], "c") { ExpiresAt = Time },
        new Session("dG9rZW4"),
        new KeyspaceInfo("n", KeyspaceKind.Maps, true),
        new Saga("i", "d", 1, "completed", "s", "r", Time)
        {
            IsPaused = true,
            Warning = "w",
            StartedAt = Time,
            Input = Step.Input,
            Steps = [Step],
        },
        Step,
        new CompensationCause("k", "s", "r", Step.Input),
        new SagaListItem("i", "d", 1, "s", true, "s", "r", Time, Time),
        new SagaFilter
        {
            Status = "s",
            Definition = "d",
            Step = "s",
            Version = 1,
            Prefix = "p",
            Since = Time,
            OlderThan = TimeSpan.FromDays(1),
            Region = "r",
        },
        new TransactionOptions
        {
            Isolation = Isolation.Serializable,
            Claim = [new("s", "k")],
            IsReadOnly = true,
            RetryFor = TimeSpan.FromSeconds(1),
            Session = new("dG9rZW4"),
        },
        new Interfaces.Keys.Timestamp(ulong.MaxValue - 1),
        Ttl.Keep,
    ];

    private static readonly JsonNamingPolicy?[] Policies =
    [
        null,
        JsonNamingPolicy.CamelCase,
        JsonNamingPolicy.SnakeCaseLower,
        JsonNamingPolicy.SnakeCaseUpper,
        JsonNamingPolicy.KebabCaseLower,
        JsonNamingPolicy.KebabCaseUpper,
    ];

    private static readonly JsonSerializerOptions[] AllOptions =
    [
        .. from resolver in new IJsonTypeInfoResolver[] { OwnTypesJson.Default, new DefaultJsonTypeInfoResolver() }
        from policy in Policies
        select new JsonSerializerOptions { TypeInfoResolver = resolver, PropertyNamingPolicy = policy },
    ];

    private readonly string _key = $"own-types/{Guid.NewGuid():N}";

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public void Data_comes_back_whole_with_each_resolver_and_naming_policy() =>
        Assert.All(Whole, value =>
            Assert.All(AllOptions, options => Assert.Equal(Describe(value), Describe(RoundTrip(value, options))))
        );

    [Fact]
    public async Task Data_comes_back_whole_without_a_description()
    {
        foreach (var value in Whole)
            Assert.Equal(Describe(value), Describe((object)await StoreAndReadAsync((dynamic)value)));
    }

    [Fact]
    public async Task What_its_JSON_does_not_hold_is_refused()
    {
        var numbers = databases.Client.Keyspace<int>("default");
        var request = new TransactionRequest().Put(numbers, _key, 1);
        object[] others =
        [
            KeyRange.Prefix("a"),
            ReadLevel.Eventual,
            await databases.Client.TransactAsync(request, Ending),
        ];

        foreach (var value in others)
            Assert.All(AllOptions, options => Assert.Throws<NotSupportedException>(() => RoundTrip(value, options)));
        foreach (var value in others)
            await Assert.ThrowsAsync<NotSupportedException>(() => (Task)StoreAndReadAsync((dynamic)value));
    }

    [Fact]
    public async Task A_request_from_JSON_is_refused_until_it_has_something_to_do()
    {
        var numbers = databases.Client.Keyspace<int>("default");
        var request = JsonSerializer.Deserialize<TransactionRequest>($$"""{"IdempotencyKey":"{{Guid.NewGuid()}}"}""")!;

        await Assert.ThrowsAsync<InvalidOperationException>(() => databases.Client.TransactAsync(request, Ending));
        await databases.Client.TransactAsync(request.Put(numbers, _key, 7), Ending);

        Assert.Equal(7, (await numbers.GetAsync(_key, Ending))!.Value);
    }

    [Fact]
    public void Each_public_type_that_a_read_can_create_has_a_sample_here()
    {
        // Settings, services and exceptions are no data.
        string[] others = ["Options", "Exception", "Converter", "Client", "Context", nameof(TransactionRequest)];
        var creatable = new[] { typeof(Key).Assembly, typeof(LocalDatabase).Assembly }
            .SelectMany(assembly => assembly.ExportedTypes)
            .Where(type =>
                type is { IsAbstract: false, IsEnum: false, Namespace: "GrainDb.Client" or "GrainDb.Server" }
            )
            .Where(type => type.IsValueType || type.GetConstructors() is not [])
            .Select(type => type.Name)
            .Where(name => !Array.Exists(others, end => name.EndsWith(end, StringComparison.Ordinal)));

        Assert.Empty(creatable.Except(Whole.Select(value => value.GetType().Name), StringComparer.Ordinal));
    }

    private static string Describe(object? value) => JsonSerializer.Serialize(value, JsonSerializerOptions.Web);

    private static object? RoundTrip(object value, JsonSerializerOptions options)
    {
        var type = options.GetTypeInfo(value.GetType());
        return JsonSerializer.Deserialize(JsonSerializer.Serialize(value, type), type);
    }

    private async Task<T> StoreAndReadAsync<T>(T value)
    {
        var keyspace = databases.Client.Keyspace<T>("default");
        await keyspace.PutAsync($"{_key}-copy", value, cancellationToken: Ending);
        return (await keyspace.GetAsync($"{_key}-copy", Ending))!.Value;
    }

    [JsonSerializable(typeof(Blob))]
    [JsonSerializable(typeof(Client.Page<int>))]
    [JsonSerializable(typeof(HistoricVersion<int>))]
    [JsonSerializable(typeof(WatchEvent<int>))]
    [JsonSerializable(typeof(Siblings<int>))]
    [JsonSerializable(typeof(KeyspaceInfo))]
    [JsonSerializable(typeof(Saga))]
    [JsonSerializable(typeof(CompensationCause))]
    [JsonSerializable(typeof(SagaListItem))]
    [JsonSerializable(typeof(SagaFilter))]
    [JsonSerializable(typeof(TransactionOptions))]
    [JsonSerializable(typeof(Interfaces.Keys.Timestamp))]
    [JsonSerializable(typeof(KeyRange))]
    [JsonSerializable(typeof(ReadLevel))]
    [JsonSerializable(typeof(TransactionRequest))]
    [JsonSerializable(typeof(TransactionResult))]
    private sealed partial class OwnTypesJson : JsonSerializerContext;
}
