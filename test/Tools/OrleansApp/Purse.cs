using GrainDb.Providers;
using Orleans.Concurrency;
using Orleans.Configuration;
using Orleans.Storage;
using Orleans.Transactions.Abstractions;

namespace GrainDb.OrleansApp;

public interface IPurse : IGrainWithStringKey
{
    [Transaction(TransactionOption.Join)]
    Task<long> AddAsync(long amount);
}

/// <summary>A grain in Orleans' transactions. Each serializer of Orleans has a class and a storage.</summary>
public abstract class Purse(ITransactionalState<Balance> balance) : Grain, IPurse
{
    public static readonly string[] Kinds = [nameof(NewtonsoftPurse), nameof(SystemTextPurse), nameof(BinaryPurse)];

    public static void AddStorages(ISiloBuilder silo)
    {
        silo.UseTransactions().UseSystemTextJsonGrainStorageSerializer();

        // By default a grain waits for a minute before it asks what became of a prepared transaction.
        silo.Configure<TransactionalStateOptions>(options =>
            options.RemoteTransactionPingFrequency = options.ConfirmationRetryDelay = TimeSpan.FromSeconds(2)
        );
        silo.AddGrainDbGrainStorage(nameof(SystemTextPurse), _ => { });
        Add<JsonGrainStorageSerializer>(nameof(NewtonsoftPurse));
        Add<OrleansGrainStorageSerializer>(nameof(BinaryPurse));

        void Add<TSerializer>(string name)
            where TSerializer : IGrainStorageSerializer =>
            silo.AddGrainDbGrainStorage(name, _ => { })
                .Services.AddOptions<GrainDbStorageOptions>(name)
                .Configure<IServiceProvider>(
                    (options, host) =>
                        options.GrainStorageSerializer = ActivatorUtilities.CreateInstance<TSerializer>(host)
                );
    }

    /// <returns>The balances of both purses of the pair afterwards.</returns>
    public static async Task<long[]> TransferAsync(IServiceProvider silo, string kind, int pair, long amount)
    {
        var grains = silo.GetRequiredService<IGrainFactory>();
        long[] balances = [];
        await silo.GetRequiredService<ITransactionClient>()
            .RunTransaction(TransactionOption.Create, async Task () =>
                balances = [await Of("payer").AddAsync(-amount), await Of("payee").AddAsync(amount)]
            );
        return balances;

        IPurse Of(string role) => grains.GetGrain<IPurse>($"{role}-{pair}", $"{typeof(Purse).Namespace}.{kind}");
    }

    public Task<long> AddAsync(long amount) => balance.PerformUpdate(state => state.Sum += amount);
}

[Reentrant]
public sealed class NewtonsoftPurse(
    [TransactionalState("sum", nameof(NewtonsoftPurse))] ITransactionalState<Balance> sum
) : Purse(sum);

[Reentrant]
public sealed class SystemTextPurse(
    [TransactionalState("sum", nameof(SystemTextPurse))] ITransactionalState<Balance> sum
) : Purse(sum);

[Reentrant]
public sealed class BinaryPurse([TransactionalState("sum", nameof(BinaryPurse))] ITransactionalState<Balance> sum)
    : Purse(sum);
