using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client;

namespace GrainDb.Paths.Tests.Values;

/// <summary>With a <see cref="JsonTypeInfo"/>, a put refuses a member that would not come back.</summary>
[Collection(nameof(Databases))]
public sealed partial class UnreadMemberTests(Databases databases)
{
    private readonly string _key = $"unread/{Guid.NewGuid():N}";

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_private_setter_is_refused_at_any_depth_and_with_any_value()
    {
        await RefusesAsync(new Account(), UnreadJson.Default.Account, "Account.Balance");
        await RefusesAsync(new Bank([]), UnreadJson.Default.Bank, "Account.Balance");
        await RefusesAsync([new Account()], UnreadJson.Default.NullablePayerArray, "Account.Balance");
    }

    [Fact]
    public async Task A_member_without_a_setter_is_refused_if_it_would_come_back_changed()
    {
        var counted = new Member();
        counted.Visit();

        await RefusesAsync(new Member { Roles = { "admin" } }, UnreadJson.Default.Member, "Member.Roles");
        await RefusesAsync([counted], UnreadJson.Default.MemberArray, "Member.Visits");
        await RefusesAsync(new Purse(cents: 150), UnreadJson.Default.Purse, "Purse.Total");
        await RefusesAsync(new Purse { Notes = { "a" } }, UnreadJson.Default.Purse, "Purse.Notes");
    }

    [Fact]
    public async Task A_public_field_and_a_subclass_that_would_not_be_stored_are_refused()
    {
        await RefusesAsync(new Point { X = 1 }, UnreadJson.Default.Point, "Point.X");
        await RefusesAsync([new Dog("Rex", Age: 3)], UnreadJson.Default.AnimalArray, "Dog would be stored as Animal");
        await RefusesAsync(new Dog("Rex", Age: 3), UnreadJson.Default.Guest, "Dog would be stored as Animal");

        await databases
            .Client.Keyspace("default", UnreadJson.Default.AnimalArray)
            .PutAsync(_key, [new("Tom")], null, Ending);
    }

    [Fact]
    public async Task Computed_constant_constructed_and_populated_members_are_stored()
    {
        var orders = databases.Client.Keyspace("default", UnreadJson.Default.Order);

        await orders.PutAsync(_key, new(3) { Notes = new() { Lines = { "fragile" } } }, null, Ending);

        var order = (await orders.GetAsync(_key, Ending))!.Value;
        Assert.Equal((3, 6, "fragile"), (order.Amount, order.Total, order.Notes.Lines.Single()));
    }

    [Fact]
    public Task A_context_that_can_only_write_still_writes() =>
        databases.Client.Keyspace("default", WritingJson.Default.Account).PutAsync(_key, new(), null, Ending);

    private async Task RefusesAsync<T>(T value, JsonTypeInfo<T> type, string member)
    {
        foreach (var db in new GrainDbClient[] { databases.Client, databases.InSilo })
        {
            var refusal = await Assert.ThrowsAsync<NotSupportedException>(() =>
                db.Keyspace("default", type).PutAsync(_key, value, null, Ending)
            );
            Assert.Contains(member, refusal.Message, StringComparison.Ordinal);
            Assert.False(await db.Keyspace("default").ExistsAsync(_key, Ending));
        }
    }

    internal sealed class Account
    {
        public decimal Balance { get; private set; }
    }

    internal sealed record Bank(Dictionary<string, Account[]> Branches);

    internal union Payer(Account, string);

    internal union Guest(Animal, string);

    internal record Animal(string Name);

    internal sealed record Dog(string Name, int Age) : Animal(Name);

    internal sealed class Point
    {
        public int X;
    }

    internal sealed class Member
    {
        private int _visits;

        public List<string> Roles { get; } = [];

        public int Visits => _visits;

        public void Visit() => _visits++;
    }

    internal sealed class Purse(long cents)
    {
        public Purse()
            : this(cents: 0) { }

        public decimal Total => cents / 100m;

        public List<string> Notes => field ??= [];
    }

    internal sealed class Order(int amount)
    {
        [JsonInclude]
        public int Included = 1;

        private static int _reads;
        private int _extra;

        public int Amount { get; private set; } = amount;

        public int Total => Amount * 2;

        public int ChangesAtEachRead => Interlocked.Increment(ref _reads) + Amount + _extra;

        public int Extra
        {
            get => _extra;
            set => _extra = Math.Abs(value);
        }

        public string Kind { get; } = "order";

        public Notes Notes { get; init; } = new();

        [JsonIgnore]
        public int Cached { get; private set; }
    }

    internal sealed class Notes
    {
        [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
        public List<string> Lines { get; } = [];
    }

    [JsonSerializable(typeof(Animal[]))]
    [JsonSerializable(typeof(Point))]
    [JsonSerializable(typeof(Bank))]
    [JsonSerializable(typeof(Payer?[]))]
    [JsonSerializable(typeof(Purse))]
    [JsonSerializable(typeof(Guest))]
    [JsonSerializable(typeof(Member[]))]
    [JsonSerializable(typeof(Order))]
    private sealed partial class UnreadJson : JsonSerializerContext;

    [JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Serialization)]
    [JsonSerializable(typeof(Account))]
    private sealed partial class WritingJson : JsonSerializerContext;
}
