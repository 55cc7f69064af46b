using GrainDb.Client;
using GrainDb.Paths.Tests.Values;

namespace GrainDb.Paths.Tests.Table;

/// <summary>
/// The cases and failures that all paths must have alike. A row is a name and its steps: an <see cref="Operation"/>,
/// and the text that it gives or another <see cref="Expected"/>. Each run of a row has keys of its own.
/// </summary>
public static class Rows
{
    private static readonly string TooLarge = new('x', (1024 * 1024) + 1);
    private static readonly string LongKey = new('k', 4096);
    private static readonly TimeSpan TooShort = TimeSpan.FromMilliseconds(500);
    private static readonly string Twenty = string.Join(',', Enumerable.Range(10, 20));

    public static Dictionary<string, (Operation Operation, Expected Expected)[]> All { get; } =
        new()
        {
            // Keys
            ["a value comes back until it is deleted"] =
            [
                (new Put("a", "1"), ""),
                (new Get("a"), "1"),
                (new Delete("a"), ""),
                (new Get("a"), Get.Absent),
            ],
            ["increments add up, alone and in a request of several writes"] =
            [
                (new Increment("a", 5), "5"),
                (new Transact([new("b", "7")], "a", "c"), ""),
                (new Increment("a", -2), "4"),
                (new ScanNumbers(), "4,7,1"),
            ],
            ["the history and a watch have each write"] =
            [
                (new Put("a", "1"), ""),
                (new Put("b", "2"), ""),
                (new Put("a", "3"), ""),
                (new HistoryOfNumber("a"), "3"),
                (new WatchNumberAfter("a"), "b=2"),
                (new WatchNumberAfter("b"), "a=3"),
            ],

            // Refusals
            ["no such keyspace"] =
            [
                (new Get("a") { Keyspace = "missing" }, new Refused("keyspace_not_found")),
                (new Put("a", "1") { Keyspace = "missing" }, new Refused("keyspace_not_found")),
                (new Delete("a") { Keyspace = "missing" }, new Refused("keyspace_not_found")),
            ],
            ["a ttl below a second"] =
            [
                (new Put("a", "1") { Ttl = TooShort }, new Refused("invalid_request", "a")),
                (new Get("a"), Get.Absent),
            ],
            ["a value that is too large"] =
            [
                (new Put("a b", TooLarge), new Refused("value_too_large", "a b")),
                (new Get("a b"), Get.Absent),
            ],
            ["a key that is too large"] =
            [
                (new Put(LongKey, "1"), new Refused("key_too_large", LongKey)),
                (new Get(LongKey), new Refused("key_too_large", LongKey)),
            ],
            ["a write of a system keyspace"] =
            [
                (
                    new Put("a", "1") { Keyspace = "system.meta" },
                    new Refused("forbidden", "a") { Keyspace = "system.meta" }
                ),
            ],
            ["the server names only the position of a write"] =
            [
                (new Transact([new("a", "1"), new("b", TooLarge)]), new Refused("value_too_large", "b")),
                (
                    new Transact([new("a", "1"), new("b", "1"), new("c", "1") { Ttl = TooShort }]),
                    new Refused("invalid_request", "c")
                ),
                (new Get("a"), Get.Absent),
            ],
            ["one of many keys is refused"] =
            [
                (
                    new PutMany(("a", "1"), ("b", TooLarge), ("c", "1")),
                    new Refused("value_too_large", "b") { Outcome = "Unknown" }
                ),
                (new PutMany(("a", "1"), (LongKey, "1"), ("c", "1")), new Refused("key_too_large", LongKey)),
                (new GetNumbers("a", LongKey, "c"), new Refused("key_too_large", LongKey)),
            ],
            ["an update with a ttl below a second"] =
            [
                (new UpdateNumber("a", TooShort), new Refused("invalid_request", "a")),
            ],
            ["an increment of text"] =
            [
                (new Put("b", "text"), ""),
                (new Transact([], "a", "b"), new Refused("not_an_integer", "b")),
                (new Get("a"), Get.Absent),
            ],
            ["a single increment that is refused"] =
            [
                (new Put("text", "text"), ""),
                (new Increment("text", 1), new Refused("not_an_integer", "text")),
                (new Increment("a", 1, TooShort), new Refused("invalid_request", "a")),
                (new Increment(LongKey, 1), new Refused("key_too_large", LongKey)),
                (new Increment("a", 1) { Keyspace = "missing" }, new Refused("keyspace_not_found")),
            ],
            ["the history of what cannot have one"] =
            [
                (new HistoryOfNumber(LongKey), new Refused("key_too_large", LongKey)),
                (new HistoryOfNumber("a") { Keyspace = "missing" }, new Refused("keyspace_not_found")),
            ],
            ["a write of a system keyspace in a transaction"] =
            [
                (
                    new Interactive(async txn =>
                    {
                        await txn.Delete("a");
                        return "";
                    })
                    {
                        Keyspace = "system.meta",
                    },
                    new Refused("forbidden", "a") { Keyspace = "system.meta" }
                ),
            ],
            ["a conflict"] = [(new Conflict("hot/1"), new Refused("txn_conflict", "hot/1"))],
            ["a conflict of many keys"] =
            [
                (new Conflict("a", "b", "c", "d", "e"), new Refused("txn_conflict", "a", "b", "c", "d", "e")),
            ],

            // Values of another type
            ["text that is read as a number"] =
            [
                (new Put("a", "not json"), ""),
                (new GetValue<int>("a"), Throws.ValueFormat("a", "Int32")),
                (new Interactive(async txn => $"{await txn.Get("a")}"), Throws.ValueFormat("a", "Int32")),
                (new UpdateNumber("a"), Throws.ValueFormat("a", "Int32")),
                (new GetNumbers("b", "a"), Throws.ValueFormat("a", "Int32")),
                (new ScanNumbers(), Throws.ValueFormat("a", "Int32")),
                (new Interactive(async txn => $"{await txn.Scan()}"), Throws.ValueFormat("a", "Int32")),
            ],
            ["text in the history and the watch of a number"] =
            [
                (new Put("a", "1"), ""),
                (new Put("a", "not json"), ""),
                (new HistoryOfNumber("a"), Throws.ValueFormat("a", "Int32")),
                (new WatchNumberAfter("a"), Throws.ValueFormat("a", "Int32")),
            ],

            // Members of values
            ["a tuple"] =
            [
                (new PutValue<(int, string)>("a", (1, "a")), ""),
                (new Get("a"), """{"item1":1,"item2":"a"}"""),
                (new GetValue<(int, string)>("a"), "(1, a)"),
            ],
            ["what was stored as {} opens"] =
            [
                (new Put("a", "{}"), ""),
                (new GetValue<(int, string)>("a"), "(0, )"),
                (new GetValue<Point>("a"), "0"),
            ],
            ["a public field"] = [(new PutValue<Point>("a", new() { X = 3 }), ""), (new GetValue<Point>("a"), "3")],
            ["a private setter, and a collection without one"] =
            [
                (new PutValue<Account>("a", new Account().Book(5).Book(7)), ""),
                (new Get("a"), """{"balance":12,"lines":[0,5,7]}"""),
                (new GetValue<Account>("a"), "12: 0 5 7"),
            ],
            ["a derived class"] =
            [
                (new PutValue<Animal>("a", new Dog("Rex", 3)), ""),
                (new Get("a"), """{"$type":"GrainDb.Paths.Tests.Values.Dog","age":3,"name":"Rex"}"""),
                (new GetValue<Animal>("a"), "Dog { Name = Rex, Age = 3 }"),
                (new GetValue<Dog>("a"), "Dog { Name = Rex, Age = 3 }"),
                (new PutValue<Animal>("a", new Animal("Tom")), ""),
                (new Get("a"), """{"name":"Tom"}"""),
            ],
            ["a stored name chooses only among the classes below the declared one"] =
            [
                (new Put("moved", """{"$type":"Old.Dog","age":3,"name":"Rex"}"""), ""),
                (new GetValue<Animal>("moved"), "Dog { Name = Rex, Age = 3 }"),
                (new Put("other", """{"$type":"GrainDb.Paths.Tests.Values.Account","name":"Rex"}"""), ""),
                (new GetValue<Animal>("other"), "Animal { Name = Rex }"),
            ],
            ["a value that would not come back"] =
            [
                (
                    new PutValue<Secret<int>>("a", Secret<int>.Of(1)),
                    new Throws(typeof(NotSupportedException), "a", "_value")
                ),
                (new Get("a"), Get.Absent),
            ],

            // Calls of a transaction
            ["the commit waits for calls that nobody awaits"] =
            [
                (Interactive.Hasty(txn => Repeat(20, i => txn.Put($"n/{i + 10}", i + 10))), ""),
                (new ScanNumbers(), Twenty),
            ],
            ["methods that run at once read their own writes"] =
            [
                (
                    new Interactive(async txn =>
                    {
                        await Task.WhenAll(Enumerable.Range(0, 20).Select(i => WriteTwiceAsync(txn, i)));
                        return "";
                    }),
                    ""
                ),
                (new ScanNumbers(), Twenty),
            ],
            ["calls of one key take effect in their order"] =
            [
                (
                    new Interactive(async txn =>
                    {
                        Repeat(20, i => txn.Put("a", i));
                        var (read, scanned) = (txn.Get("a"), txn.Scan());
                        _ = txn.Put("b", 1);
                        _ = txn.Delete("b");
                        _ = txn.Put("a", 20);
                        return $"{await read} {string.Join(',', await scanned)}";
                    }),
                    "19 19"
                ),
                (new ScanNumbers(), "20"),
            ],
            ["nothing commits after a failed write that was caught"] =
            [
                (
                    new Interactive(async txn =>
                    {
                        await txn.Put("a", 1);
                        await Assert.ThrowsAnyAsync<Exception>(() =>
                            txn.PutBytes("b", new byte[TooLarge.Length], null)
                        );
                        return "";
                    }),
                    new Refused("value_too_large", "b")
                ),
                (
                    new Interactive(async txn =>
                    {
                        await txn.Put("a", 1);
                        await Assert.ThrowsAnyAsync<Exception>(() => txn.PutBytes("b", [], TooShort));
                        return "";
                    }),
                    new Refused("invalid_request", "b")
                ),
                (new Get("a"), Get.Absent),
            ],
            ["nothing commits after a failed write that nobody awaits"] =
            [
                (
                    Interactive.Hasty(txn =>
                        _ = Task.WhenAll(txn.Put("a", 1), txn.PutBytes("b", new byte[TooLarge.Length], null))
                    ),
                    new Refused("value_too_large", "b")
                ),
                (new Get("a"), Get.Absent),
            ],
            ["a transaction goes on after a failed read that was caught"] =
            [
                (new Put("a", "not json"), ""),
                (
                    new Interactive(async txn =>
                    {
                        await Assert.ThrowsAsync<ValueFormatException>(() => txn.Get("a"));
                        await txn.Put("a", 1);
                        return "";
                    }),
                    ""
                ),
                (new Get("a"), "1"),
            ],
            ["a delegate that awaits no write runs again after a conflict"] =
            [
                (
                    new Interactive(async txn =>
                    {
                        var found = await txn.Get("a") ?? 0;
                        if (txn.Attempt == 1)
                            await txn.PutOutside("a", 10);
                        _ = txn.Put("a", found + 1);
                        return "";
                    }),
                    ""
                ),
                (new Get("a"), "11"),
            ],
        };

    /// <summary>Begins calls, and awaits none.</summary>
    private static void Repeat(int times, Func<int, Task> call)
    {
        for (var i = 0; i < times; i++)
            _ = call(i);
    }

    private static async Task WriteTwiceAsync(Calls txn, int number)
    {
        var key = $"n/{number + 10}";
        await txn.Put(key, number);
        await txn.Put(key, (await txn.Get(key))!.Value + 10);
    }
}
