using System.Buffers.Binary;
using System.Security.Cryptography;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace GrainDb.Grains.Transactions;

/// <summary>What a node has for the grains of interactive transactions.</summary>
internal static class TransactionParts
{
    public static void AddTransactions(this IServiceCollection services)
    {
        services.AddSingleton<IGrainHomes, TransactionHomes>();
        services.AddSingleton<OpenTransactions>();
        services.AddSingleton<ITransactionStore, TransactionStore>();
    }
}
