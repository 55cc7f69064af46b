using GrainDb.Server;

namespace GrainDb.Testing.Tests;

public interface IHotel : IGrainWithStringKey
{
    Task<int> BookAsync();
}

/// <summary>A user's grain that refuses the step of a saga.</summary>
public sealed class HotelGrain(ILocalSiloDetails silo) : Grain, IHotel
{
    public Task<int> BookAsync() => throw new StepRejectedException($"no room on {silo.Name}");
}
