using System.Reflection;
using System.Reflection.Emit;
using GrainDb.Providers.Views;

namespace GrainDb.Providers.Tests.Events;

public sealed class StateShapeTests
{
    [Fact]
    public void Each_change_of_a_field_gives_another_hash_at_any_depth()
    {
        Func<Type, object>[] places =
        [
            type => Activator.CreateInstance(type)!,
            type => Activator.CreateInstance(typeof(Box<>).MakeGenericType(type.MakeArrayType()))!,
            type => new Box<object> { Value = new Dictionary<int, object?> { [1] = Activator.CreateInstance(type) } },
        ];
        foreach (var place in places)
        {
            Assert.Equal(HashOf<int>("Sum", "Count"), HashOf<int>("Count", "Sum"));
            Assert.Distinct([
                HashOf<int>("Sum"),
                HashOf<int>("Sum", "Count"),
                HashOf<int>("Total"),
                HashOf<long>("Sum"),
            ]);

            string HashOf<T>(params string[] fields) => StateShape.HashOf(place(ReleaseWith<T>(fields)));
        }
    }

    private static Type ReleaseWith<T>(string[] fields)
    {
        var type = AssemblyBuilder
            .DefineDynamicAssembly(new(NewName()), AssemblyBuilderAccess.Run)
            .DefineDynamicModule("Shop")
            .DefineType("Shop.State", TypeAttributes.Public);
        foreach (var name in fields)
            type.DefineField(name, typeof(T), FieldAttributes.Private);
        return type.CreateType();
    }
}
