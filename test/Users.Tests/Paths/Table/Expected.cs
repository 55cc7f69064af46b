using System.Text.Json;
using GrainDb.Client;

namespace GrainDb.Paths.Tests.Table;

public enum Way
{
    Client,
    Silo,
    TestCluster,
    Http,
    Command,
}

/// <summary>What an operation must do on every path.</summary>
public abstract record Expected
{
    public static implicit operator Expected(string text) => new Gives(text);

    public abstract Task CheckAsync(Func<Task<string>> run, Way way, Scope scope);
}

public sealed record Gives(string Text) : Expected
{
    public override async Task CheckAsync(Func<Task<string>> run, Way way, Scope scope) =>
        Assert.Equal(Text, scope.Strip(await run()));
}

/// <summary>The database refuses it with this code, about these keys, by default without any effect.</summary>
public sealed record Refused(string Code, params string[] Keys) : Expected
{
    public string Keyspace { get; init; } = "default";

    public string Outcome { get; init; } = "NotApplied";

    public override async Task CheckAsync(Func<Task<string>> run, Way way, Scope scope)
    {
        var thrown = await Assert.ThrowsAnyAsync<Exception>(run);
        var keys = Keys.Select(key => scope[key]).ToList();
        var named = ErrorKeys(keys);
        switch (way)
        {
            case Way.Client or Way.Silo or Way.TestCluster:
                var client = Assert.IsType<GrainDbException>(thrown);
                Assert.Equal((Code, Outcome), (client.Code, $"{client.Outcome}"));
                Assert.Equal(
                    keys.Select(key => (Keyspace, key)),
                    client.Keys.Select(key => (key.Keyspace, $"{key.Key}"))
                );
                Assert.Equal($"{client.Detail} ({Code}, {Outcome}){named}", client.Message);
                break;
            case Way.Http:
                var problem = JsonElement.Parse(Assert.IsType<ProblemException>(thrown).Message);
                Assert.Equal(
                    (Code, "notApplied"),
                    ($"{problem.GetProperty("code")}", $"{problem.GetProperty("outcome")}")
                );

                // For other errors the caller has the key: in the path, or at the position that the detail names.
                if (Code is "txn_conflict" or "not_an_integer")
                    Assert.Equal(
                        keys,
                        problem.GetProperty("keys").EnumerateArray().Select(key => $"{key.GetProperty("key")}")
                    );
                break;
            default:
                Assert.EndsWith($"({Code}){named}\n", thrown.Message, StringComparison.Ordinal);
                Assert.Equal(3, Assert.IsType<ExitException>(thrown).Code);
                break;
        }
    }

    private string ErrorKeys(List<string> keys)
    {
        var first = keys.Take(3).Select(key => $"'{(key.Length > 200 ? $"{key[..200]}…" : key)}' in {Keyspace}");
        return keys.Count switch
        {
            0 => "",
            1 => $" Key: {first.Single()}.",
            <= 3 => $" Keys: {string.Join(", ", first)}.",
            _ => $" Keys: {string.Join(", ", first)} and {keys.Count - 3} more.",
        };
    }
}

/// <summary>A method of C# throws exactly this type, and the message names the key and has a text.</summary>
public sealed record Throws(Type Type, string Key, string Text) : Expected
{
    /// <summary>For a value of another type.</summary>
    public static Throws ValueFormat(string key, string type) => new(typeof(ValueFormatException), key, type);

    public override async Task CheckAsync(Func<Task<string>> run, Way way, Scope scope)
    {
        var thrown = await Assert.ThrowsAsync(Type, run);
        Assert.Contains($"'{scope[Key]}'", thrown.Message, StringComparison.Ordinal);
        Assert.Contains(Text, thrown.Message, StringComparison.Ordinal);
    }
}
