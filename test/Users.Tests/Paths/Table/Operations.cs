using System.Text.Json;
using GrainDb.Client;

namespace GrainDb.Paths.Tests.Table;

/// <summary>Stores text. Gives nothing.</summary>
public sealed record Put(string Key, string Text) : Operation, IInClient, IOverHttp, IByCommand
{
    public TimeSpan? Ttl { get; init; }

    public string? TtlText => Ttl is { } time ? $"{time.TotalMilliseconds}ms" : null;

    public async Task<string> RunAsync(GrainDbClient db, Scope scope)
    {
        await db.Keyspace(Keyspace).PutAsync(scope[Key], Text, Ttl, Ending);
        return "";
    }

    public async Task<string> RunAsync(Http http, Scope scope)
    {
        await http.SendAsync(
            HttpMethod.Put,
            $"/v1/kv/{Keyspace}/{scope[Key]}{(Ttl is null ? "" : $"?ttl={TtlText}")}",
            Text
        );
        return "";
    }

    public async Task<string> RunAsync(Command graindb, Scope scope)
    {
        string[] ttl = TtlText is null ? [] : ["--ttl", TtlText];
        await graindb.RunAsync(["put", scope[Key], "--keyspace", Keyspace, .. ttl], Text);
        return "";
    }
}

/// <summary>Gives the text of a key, or <see cref="Absent"/>.</summary>
public sealed record Get(string Key) : Operation, IInClient, IOverHttp, IByCommand
{
    public const string Absent = "(absent)";

    public async Task<string> RunAsync(GrainDbClient db, Scope scope) =>
        (await db.Keyspace(Keyspace).GetAsync(scope[Key], Ending))?.Value.Text ?? Absent;

    public async Task<string> RunAsync(Http http, Scope scope)
    {
        try
        {
            return await http.SendAsync(HttpMethod.Get, $"/v1/kv/{Keyspace}/{scope[Key]}");
        }
        catch (ProblemException problem) when (problem.Message.Contains("\"key_not_found\"", StringComparison.Ordinal))
        {
            return Absent;
        }
    }

    public async Task<string> RunAsync(Command graindb, Scope scope)
    {
        try
        {
            return await graindb.RunAsync(["get", scope[Key], "--keyspace", Keyspace]);
        }
        catch (ExitException exit) when (exit.Code == 1)
        {
            return Absent;
        }
    }
}

/// <summary>Deletes a key. Gives nothing.</summary>
public sealed record Delete(string Key) : Operation, IInClient, IOverHttp, IByCommand
{
    public async Task<string> RunAsync(GrainDbClient db, Scope scope)
    {
        await db.Keyspace(Keyspace).DeleteAsync(scope[Key], Ending);
        return "";
    }

    public Task<string> RunAsync(Http http, Scope scope) =>
        http.SendAsync(HttpMethod.Delete, $"/v1/kv/{Keyspace}/{scope[Key]}");

    public async Task<string> RunAsync(Command graindb, Scope scope)
    {
        await graindb.RunAsync(["delete", scope[Key], "--keyspace", Keyspace]);
        return "";
    }
}

/// <summary>Stores a typed value by reflection. Gives nothing.</summary>
public sealed record PutValue<T>(string Key, T Value) : Operation, IInClient
{
    public async Task<string> RunAsync(GrainDbClient db, Scope scope)
    {
        await db.Keyspace<T>(Keyspace).PutAsync(scope[Key], Value, cancellationToken: Ending);
        return "";
    }
}

/// <summary>Reads a typed value by reflection. Gives its <c>ToString</c>.</summary>
public sealed record GetValue<T>(string Key) : Operation, IInClient
{
    public async Task<string> RunAsync(GrainDbClient db, Scope scope) =>
        $"{(await db.Keyspace<T>(Keyspace).GetAsync(scope[Key], Ending))!.Value}";
}

/// <summary>Gives the numbers of all keys of the row, with commas between them.</summary>
public sealed record ScanNumbers : Operation, IInClient
{
    public async Task<string> RunAsync(GrainDbClient db, Scope scope) =>
        string.Join(
            ',',
            await db.Keyspace<int>(Keyspace)
                .ScanAsync(KeyRange.Prefix(scope[""]))
                .Select(entry => entry.Value)
                .ToListAsync(Ending)
        );
}

/// <summary>Adds one to a number with <c>UpdateAsync</c>. Gives the sum.</summary>
public sealed record UpdateNumber(string Key, TimeSpan? Ttl = null) : Operation, IInClient
{
    public async Task<string> RunAsync(GrainDbClient db, Scope scope) =>
        $"{(await db.Keyspace<int>(Keyspace).UpdateAsync(scope[Key], AddOne, Ttl, Ending)).Value}";

    private static int AddOne(Entry<int>? found) => (found?.Value ?? 0) + 1;
}

/// <summary>Gives the numbers of some keys, with commas between them.</summary>
public sealed record GetNumbers(params string[] Keys) : Operation, IInClient
{
    public async Task<string> RunAsync(GrainDbClient db, Scope scope)
    {
        var found = await db.Keyspace<int>(Keyspace).GetManyAsync([.. Keys.Select(key => scope[key])], Ending);
        return string.Join(',', found.Select(entry => entry?.Value));
    }
}

/// <summary>Stores texts as JSON with <c>PutManyAsync</c>. Gives their number.</summary>
public sealed record PutMany(params (string Key, string Text)[] Rows) : Operation, IInClient
{
    public async Task<string> RunAsync(GrainDbClient db, Scope scope)
    {
        var rows = Rows.Select(row => (new Key(scope[row.Key]), row.Text));
        return $"{await db.Keyspace<string>(Keyspace).PutManyAsync(rows, cancellationToken: Ending)}";
    }
}

/// <summary>Gives the newest version in a key's history, as a number.</summary>
public sealed record HistoryOfNumber(string Key) : Operation, IInClient
{
    public async Task<string> RunAsync(GrainDbClient db, Scope scope) =>
        $"{(await db.Keyspace<int>(Keyspace).HistoryAsync(scope[Key], Ending).FirstAsync(Ending)).Value}";
}

/// <summary>Gives the first change of the row's keys after the oldest version of a key, as a number.</summary>
public sealed record WatchNumberAfter(string Key) : Operation, IInClient
{
    public async Task<string> RunAsync(GrainDbClient db, Scope scope)
    {
        var oldest = await db.Keyspace(Keyspace).HistoryAsync(scope[Key], Ending).LastAsync(Ending);
        var change = await db.Keyspace<int>(Keyspace).WatchAsync(scope[""], oldest.Version, Ending).FirstAsync(Ending);
        return $"{change.Key}={change.Value}";
    }
}

/// <summary>Adds to a number with <c>IncrementAsync</c>. Gives the sum.</summary>
public sealed record Increment(string Key, long By, TimeSpan? Ttl = null) : Operation, IInClient
{
    public async Task<string> RunAsync(GrainDbClient db, Scope scope) =>
        $"{await db.Keyspace(Keyspace).IncrementAsync(scope[Key], By, Ttl, Ending)}";
}

/// <summary>Puts and increments keys in one request. Gives nothing.</summary>
public sealed record Transact(Put[] Puts, params string[] Increments) : Operation, IInClient, IOverHttp, IByCommand
{
    public async Task<string> RunAsync(GrainDbClient db, Scope scope)
    {
        var request = new TransactionRequest();
        foreach (var put in Puts)
            request.Put(db.Keyspace(put.Keyspace), scope[put.Key], put.Text, put.Ttl);
        foreach (var key in Increments)
            request.Increment(db.Keyspace(Keyspace), scope[key]);
        await db.TransactAsync(request, Ending);
        return "";
    }

    public async Task<string> RunAsync(Http http, Scope scope)
    {
        await http.SendAsync(HttpMethod.Post, "/v1/transact", Document(scope));
        return "";
    }

    public async Task<string> RunAsync(Command graindb, Scope scope)
    {
        await graindb.RunAsync(["transact"], Document(scope));
        return "";
    }

    private string Document(Scope scope)
    {
        object[] writes =
        [
            .. Puts.Select(put => new
            {
                put = new
                {
                    put.Keyspace,
                    key = scope[put.Key],
                    value = put.Text,
                    ttl = put.TtlText,
                },
            }),
            .. Increments.Select(key => new { increment = new { Keyspace, key = scope[key] } }),
        ];
        return JsonSerializer.Serialize(new { writes }, JsonSerializerOptions.Web);
    }
}

/// <summary>Writes keys in a transaction, and outside it before the commit. It does not run again.</summary>
public sealed record Conflict(params string[] Keys) : Operation, IInClient, IOverHttp
{
    public Task<string> RunAsync(GrainDbClient db, Scope scope) =>
        db.TransactAsync(
            async txn =>
            {
                foreach (var key in Keys)
                    await txn.GetAsync(db.Keyspace(Keyspace), scope[key], Ending);
                foreach (var key in Keys)
                {
                    await txn.PutAsync(db.Keyspace(Keyspace), scope[key], "inside", cancellationToken: Ending);
                    await Outside.RunAsync(() => new Put(key, "outside").RunAsync(db, scope));
                }

                return "";
            },
            new() { RetryFor = TimeSpan.Zero },
            Ending
        );

    public async Task<string> RunAsync(Http http, Scope scope)
    {
        var id = JsonElement.Parse(await http.SendAsync(HttpMethod.Post, "/v1/txn", "{}")).GetProperty("id");

        // A read moves the leader's clock to the snapshot. Without it, a later write may still fall into the snapshot.
        await http.SendAsync(HttpMethod.Get, $"/v1/txn/{id}/kv/{Keyspace}?prefix={scope[""]}");
        foreach (var key in Keys)
        {
            await http.SendAsync(HttpMethod.Put, $"/v1/txn/{id}/kv/{Keyspace}/{scope[key]}", "1");
            await new Put(key, "2").RunAsync(http, scope);
        }

        return await http.SendAsync(HttpMethod.Post, $"/v1/txn/{id}/commit");
    }
}
