using System.Text.Json;
using GrainDb.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Runtime.Placement;

namespace GrainDb.Paths.Tests.Hosts;

/// <summary>Where an exception is caught.</summary>
public enum Caller
{
    OverHttp,
    InSilo,
    OfGrainInSameSilo,
    OfGrainInOtherSilo,
    OrleansClient,
    OrleansClientOfGrainOverHttp,
}

/// <summary>One <c>catch</c> serves both hosts and the callers of grains, and finds all members.</summary>
[Collection(nameof(Databases))]
public sealed class ExceptionTests(Databases databases)
{
    private readonly string _prefix = $"{Guid.NewGuid():N}/";

    public static TheoryData<Caller> Callers => [.. Enum.GetValues<Caller>()];

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    private Key BinaryKey => FailingGrain.BinaryKey(_prefix);

    [Theory, MemberData(nameof(Callers))]
    public async Task A_failure_has_its_code_outcome_and_keys(Caller caller)
    {
        var caught = await CatchAsync<GrainDbException>(Mistake.Conflict, caller);

        Assert.Equal(("txn_conflict", Outcome.NotApplied), (caught.Code, caught.Outcome));
        Assert.Equal([new("default", $"{_prefix}a"), new("default", BinaryKey)], caught.Keys);
        Assert.StartsWith(
            $"{caught.Detail} (txn_conflict, NotApplied) Keys: ",
            caught.Message,
            StringComparison.Ordinal
        );
    }

    [Theory, MemberData(nameof(Callers))]
    public async Task A_failure_of_many_rows_has_the_number_of_stored_ones_and_its_cause(Caller caller)
    {
        var caught = await CatchAsync<GrainDbException>(Mistake.LargeRow, caller);

        Assert.Equal(("value_too_large", Outcome.Unknown, 2), (caught.Code, caught.Outcome, caught.Stored));
        Assert.Equal([new("default", $"{_prefix}c")], caught.Keys);
        Assert.Equal(Outcome.NotApplied, Assert.IsType<GrainDbException>(caught.InnerException).Outcome);
    }

    [Theory, MemberData(nameof(Callers))]
    public async Task A_duplicate_has_its_rule_owner_and_key(Caller caller)
    {
        var caught = await CatchAsync<DuplicateValueException>(Mistake.Duplicate, caller);

        Assert.Equal((_prefix[..^1], BinaryKey, new Key($"{_prefix}b")), (caught.Name, caught.Owner, caught.Key));
        Assert.Contains($"'{_prefix}b'", caught.Message, StringComparison.Ordinal);
        Assert.Equal(0L, caught.Data["Stored"]);
    }

    [Theory, MemberData(nameof(Callers))]
    public async Task A_value_of_another_type_has_its_key_its_cause_and_the_cursor_behind_it(Caller caller)
    {
        var caught = await CatchAsync<ValueFormatException>(Mistake.OtherType, caller);

        Assert.Equal(BinaryKey, caught.Key);
        Assert.Contains("another type than Int32", caught.Message, StringComparison.Ordinal);
        Assert.IsType<JsonException>(caught.InnerException, exactMatch: false);
        var db = caller is Caller.OverHttp or Caller.OfGrainInOtherSilo ? databases.Client : databases.InSilo;
        Assert.NotNull(caught.Cursor);
        var next = await db.Keyspace<int>("default").WatchAsync(_prefix, caught.Cursor, Ending).FirstAsync(Ending);
        Assert.Equal(2, next.Value);
    }

    /// <summary>Without a surrogate, Orleans refuses to send an exception, or drops its members.</summary>
    [Fact]
    public void Each_public_exception_of_the_client_has_a_surrogate()
    {
        var converted =
            from type in typeof(GrainDb.Providers.GrainDbStorageException).Assembly.GetTypes()
            where type.IsDefined(typeof(RegisterConverterAttribute), inherit: false)
            from converter in type.GetInterfaces()
            where converter.IsGenericType && converter.GetGenericTypeDefinition() == typeof(IConverter<,>)
            select converter.GenericTypeArguments[0];

        var exceptions = typeof(GrainDbClient)
            .Assembly.ExportedTypes.Where(typeof(Exception).IsAssignableFrom)
            .ToList();

        Assert.Contains(typeof(GrainDbException), exceptions);
        Assert.Empty(exceptions.Except(converted));
    }

    private async Task<T> CatchAsync<T>(Mistake mistake, Caller caller)
        where T : Exception
    {
        var caught = await Assert.ThrowsAsync<T>(() =>
            caller switch
            {
                Caller.OverHttp => FailingGrain.MakeAsync(mistake, databases.Client, _prefix),
                Caller.InSilo => FailingGrain.MakeAsync(mistake, databases.InSilo, _prefix),
                Caller.OfGrainInSameSilo => GrainOf(databases.Silo.Get<IGrainFactory>())
                    .FailAsync(mistake, overHttp: false),
                Caller.OfGrainInOtherSilo => CallOtherSiloAsync(mistake),
                _ => CallAsOrleansClientAsync(mistake, overHttp: caller == Caller.OrleansClientOfGrainOverHttp),
            }
        );
        Assert.Contains(nameof(FailingGrain.MakeAsync), caught.StackTrace, StringComparison.Ordinal);
        return caught;
    }

    private async Task CallOtherSiloAsync(Mistake mistake)
    {
        var other = databases.Cluster.Nodes[1].Services.GetRequiredService<ILocalSiloDetails>();
        var grain = GrainOf(databases.Node.Services.GetRequiredService<IGrainFactory>());
        RequestContext.Set(IPlacementDirector.PlacementHintKey, other.SiloAddress);
        Assert.Equal(other.Name, await grain.GetSiloAsync());
        await grain.FailAsync(mistake, overHttp: false);
    }

    private async Task CallAsOrleansClientAsync(Mistake mistake, bool overHttp)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.UseOrleansClient(client =>
            client
                .UseLocalhostClustering(databases.Silo.GatewayPort)
                .Configure<ClientMessagingOptions>(options => options.ResponseTimeout = Hanging.Limit)
                .Configure<ConnectionOptions>(options => options.OpenConnectionTimeout = Hanging.Limit)
        );
        using var host = builder.Build();
        await host.StartAsync(Ending);
        try
        {
            await GrainOf(host.Services.GetRequiredService<IGrainFactory>()).FailAsync(mistake, overHttp);
        }
        finally
        {
            await host.StopAsync(Ending);
        }
    }

    private IFailingGrain GrainOf(IGrainFactory grains) => grains.GetGrain<IFailingGrain>(_prefix);
}
