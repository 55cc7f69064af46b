using GrainDb.Grains.Placement;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Grains.Transactions;

/// <summary>What a node has for the grains of interactive transactions.</summary>
internal static class TransactionParts
{
    public static void AddTransactions(this IServiceCollection services)
    {
        services.AddSingleton<IGrainHomes, TransactionHomes>();
    }
}
